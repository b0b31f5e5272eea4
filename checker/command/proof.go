package command

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/internal/codeproof"
	"multipaxos/checker/internal/coreproof"
	"multipaxos/checker/internal/rules"
	"multipaxos/internal/cli/flags"
)

func proofCommand() *cli.Command {
	return &cli.Command{
		Name:      "proof",
		Usage:     "prove the Go code and the protocol's core for any number of nodes, slots and ballots, with z3",
		ArgsUsage: "[OBLIGATION… | code [THEOREM…] | server]",
		Description: `The proof has three parts, and without arguments the command checks them all. "code" proves that
impl/paxos refines the core, an abstract protocol in spec/proof/MultiPaxos.proof. "server" proves
that the server's sessions make retries safe, and that its output waits for the disk. The third
part proves that the core is safe, and that its deliberately weakened variants are not.

Any other argument, or --source, selects only the third part. A bug's ID, such as S1, selects the
variants with that bug. If z3 is missing, the command tries to install it.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "source", Value: coreproof.DefaultSource, Usage: "proof file"},
			&cli.StringFlag{Name: "keep", Usage: "keep the SMT-LIB files in this directory"},
			&flags.Duration{Name: "timeout", Value: coreproof.DefaultTimeout,
				Usage: "wall-clock limit for each obligation, besides the resource limit of z3", Validator: positive},
			&cli.BoolFlag{Name: "show", Usage: "also print the counterexamples to the core's variants that must fail"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.Args().First() == "code" {
				return proveCode(ctx, c, c.Args().Tail(), codeproof.Protocol)
			}
			if c.Args().First() == "server" && c.NArg() == 1 {
				return proveCode(ctx, c, nil, codeproof.Server...)
			}
			// The code comes first: it changes more often than the core, and is proved sooner.
			if !c.Args().Present() && !c.IsSet("source") {
				if err := proveAllCode(ctx, c); err != nil {
					return err
				}
				fmt.Fprintln(console.Stdout)
			}
			only := c.Args().Slice()
			if !c.IsSet("source") {
				only = obligationNames(only)
			}
			outcome := coreproof.Check(ctx, console.Stdout, coreproof.Options{
				Source: c.String("source"), Keep: c.String("keep"), Only: only,
				Timeout: c.Duration("timeout"),
				Show:    c.Bool("show"),
			})
			if _, err := os.Stat(c.String("source")); err != nil && outcome == coreproof.BadInput {
				return fmt.Errorf("proof: no verdict%s", rootAdvice(err))
			}
			return outcomeError("proof", outcome)
		},
	}
}

// obligationNames replaces the ID of a rule by its variants.
func obligationNames(args []string) (names []string) {
	for _, arg := range args {
		if variants := rules.Find(arg).Variants; len(variants) > 0 {
			names = append(names, variants...)
		} else {
			names = append(names, arg)
		}
	}
	return names
}

// proveAllCode proves all packages. Without Go or the sources it says so, and leaves the verdict to
// the proof of the core, which needs neither.
func proveAllCode(ctx context.Context, c *cli.Command) error {
	_, noGo := exec.LookPath("go")
	_, noSources := os.Stat(codeproof.Protocol)
	if err := cmp.Or(noGo, noSources); err != nil {
		console.Printf("The Go code was NOT proved, and the rest is about the core alone: %v\n", err)
		return nil
	}
	return proveCode(ctx, c, nil, append([]string{codeproof.Protocol}, codeproof.Server...)...)
}

// proveCode proves the given theorems about packages, or all.
func proveCode(ctx context.Context, c *cli.Command, theorems []string, packages ...string) error {
	for i, dir := range packages {
		if i > 0 {
			fmt.Fprintln(console.Stdout)
		}
		outcome := codeproof.Check(ctx, console.Stdout, codeproof.Options{
			Root: ".", Package: dir, Only: theorems, Keep: c.String("keep"), Timeout: c.Duration("timeout"),
			Program: console.Program(),
		})
		if outcome != coreproof.OK {
			return outcomeError("proof", outcome)
		}
	}
	return nil
}
