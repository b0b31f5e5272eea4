package command

import (
	"context"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/tlc"
	"multipaxos/internal/cli/clinote"
	"multipaxos/internal/text/progress"
)

func modelCommand() *cli.Command {
	return &cli.Command{
		Name:      "model",
		Usage:     "check that the Go specification has the state graph that TLC finds",
		ArgsUsage: "[MODEL…]",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "tier", Value: tlc.Quick, Usage: "quick or full"},
			&cli.StringFlag{Name: "dir", Value: "spec", Usage: "directory of models.json"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			o := stategraph.Options{Dir: c.String("dir"), Tier: c.String("tier"), Names: c.Args().Slice()}
			if c.Args().Present() {
				clinote.NoEffect(c, "if models are named", "tier")
			}
			return progress.During("comparing models", func() error {
				return outcomeError("model", stategraph.Equal(ctx, stdout, o))
			})
		},
	}
}
