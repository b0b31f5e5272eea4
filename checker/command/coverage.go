package command

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/coverage"
	"multipaxos/internal/cli/flags"
)

func coverageCommand() *cli.Command {
	return &cli.Command{
		Name:  "coverage",
		Usage: "measure the branch coverage of the protocol by simulation, fuzzing, exploration and TLC's behaviors",
		Description: "Builds and runs instrumented programs, so it needs the go command and the root directory. Exits with 1 if\n" +
			"nothing reaches a branch that is not listed in checker/command/internal/coverage/unreachable.txt, or no run takes an action.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "short", Usage: "use less than a minute of CPU"},
			&cli.StringFlag{Name: "out",
				Usage: "write the table to this file, such as .bin/coverage.md, and print only the verdict"},
			&cli.BoolFlag{Name: "map",
				Usage: "print each handler's scenarios and its steps in the specification instead"},
			&flags.Int{Name: "walks",
				Usage:     "only replay this many random walks of TLC; used by the instrumented build",
				Validator: inRange(1, math.MaxInt)},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.Bool("map") {
				return printMap(ctx)
			}
			if c.IsSet("walks") {
				return coverage.Walk(ctx, "spec", c.Int("walks"))
			}
			return countBranches(ctx, c.Bool("short"), c.String("out"))
		},
	}
}

func printMap(ctx context.Context) error {
	scenarios, err := coverage.Scenarios(ctx, ".")
	if err != nil {
		return err
	}
	text, err := coverage.SpecMap(".", scenarios)
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(stdout, text)
	return err
}

func countBranches(ctx context.Context, short bool, out string) error {
	if out != "" { // fail before the measurement, not after it
		if _, err := os.Stat(filepath.Dir(out)); err != nil {
			return fmt.Errorf("coverage: cannot write %s: %w", out, err)
		}
	}
	counted, err := coverage.Collect(ctx, coverage.Options{Root: ".", Short: short, Progress: os.Stderr})
	if err != nil {
		return err
	}
	report, err := coverage.NewReport(".", counted)
	if err != nil {
		return err
	}
	return reportCoverage(report, short, out)
}

// reportCoverage prints the table, or writes it to the file out. A gap is a violation.
func reportCoverage(report *coverage.Report, short bool, out string) error {
	if out == "" {
		report.Print(stdout)
	} else {
		if err := report.WriteFile(out, short); err != nil {
			return err
		}
		report.PrintVerdict(stdout)
		fmt.Fprintf(os.Stderr, "coverage: wrote %s\n", out)
	}
	if len(report.Failures) > 0 {
		return errViolated
	}
	return nil
}
