package command

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/fuzz/hunt"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/zoo"
	"multipaxos/impl/cmd/flags"
)

func methodsCommand() *cli.Command {
	return &cli.Command{
		Name:      "methods",
		Usage:     "compare the methods of 'search' on mutants",
		ArgsUsage: "[BUG…]",
		Description: "Builds this program with each mutant, searches several times with each method, and prints a table in\n" +
			"Markdown: the median of the CPU seconds until the bug was found, and how many searches found it if not all did.",
		Flags: []cli.Flag{
			&flags.Int{Name: "runs", Value: 10, Usage: "searches for each bug and method, with seeds 1, 2, …"},
			&flags.Duration{Name: "limit", Value: time.Minute, Usage: "CPU time of each search", Validator: positive},
			&cli.StringSliceFlag{Name: "method", Value: search.Methods, Usage: "method to compare, may be repeated"},
			&cli.BoolFlag{Name: "refine", Usage: "also validate each step against the specification"},
			&flags.Int{Name: "workers", Value: 2, Usage: "number of concurrent searches"},
			writeFlag("methods"),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			bugs, err := zoo.Select(c.Args().Slice())
			if err != nil {
				return err
			}
			m := hunt.Methods{Methods: c.StringSlice("method"), Runs: c.Int("runs"), Workers: c.Int("workers"),
				Limit: c.Duration("limit"), Refine: c.Bool("refine"), Document: c.String("write")}
			return m.Measure(ctx, stdout, bugs)
		},
	}
}

// writeFlag names the document whose section a command keeps up to date.
func writeFlag(section string) cli.Flag {
	return &cli.StringFlag{Name: "write",
		Usage: fmt.Sprintf("update the rows of these mutants in this Markdown file, "+
			"between the lines <!-- %s --> and <!-- end of %[1]s -->", section)}
}
