package command

import (
	"context"
	"os"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/nodes"
)

// An exitStatus ends a command that has already reported why, with this exit code.
type exitStatus int

func (exitStatus) Error() string { return "the command has failed" }

func nodesCommand() *cli.Command {
	return &cli.Command{
		Name:      "nodes",
		Usage:     "model-check your own protocol, with nodes in any language",
		ArgsUsage: "FILE [MODEL ...]",
		Description: "FILE lists the models as JSON. Each node runs as a subprocess; " +
			"see docs/reference/node-protocol.md.\n" +
			"'check nodes --help' lists the flags.",
		// The flags are those of a Go program that calls nodes.Main, so that package parses them.
		SkipFlagParsing: true,
		HideHelp:        true,
		Action: func(ctx context.Context, c *cli.Command) error {
			if code := nodes.CheckFile(ctx, stdout, os.Stderr, program()+" nodes", c.Args().Slice()); code != 0 {
				return exitStatus(code)
			}
			return nil
		},
	}
}
