package command

import (
	"context"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/proof"
	"multipaxos/impl/cmd/flags"
)

func proofCommand() *cli.Command {
	return &cli.Command{
		Name:      "proof",
		Usage:     "prove the protocol's core for any number of nodes, slots, ballots and values, with z3",
		ArgsUsage: "[OBLIGATION…]",
		Description: "The source is spec/proof/MultiPaxos.proof; its weakened variants must fail. A missing z3 is installed if possible.\n" +
			"Without arguments, checks all obligations.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "source", Value: proof.DefaultSource, Usage: "proof file"},
			&cli.StringFlag{Name: "keep", Usage: "keep the SMT-LIB files in this directory"},
			&flags.Duration{Name: "timeout", Value: proof.DefaultTimeout,
				Usage: "wall-clock limit for each obligation, besides the resource limit of z3", Validator: positive},
			&cli.BoolFlag{Name: "show", Usage: "also print the counterexamples to the variants that must fail"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			outcome := proof.Check(ctx, stdout, proof.Options{
				Source: c.String("source"), Keep: c.String("keep"), Only: c.Args().Slice(),
				Timeout: c.Duration("timeout"),
				Show:    c.Bool("show"),
			})
			return outcomeError("proof", int(outcome))
		},
	}
}
