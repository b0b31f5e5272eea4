package command

// This file has the commands for another protocol, and for a port of this one.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/vectors"
	"multipaxos/checker/nodes"
	"multipaxos/internal/text/progress"
)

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
			name := console.Program() + " nodes"
			if code := nodes.CheckFile(ctx, console.Stdout, os.Stderr, name, c.Args().Slice()); code != 0 {
				return console.ExitStatus(code)
			}
			return nil
		},
	}
}

func vectorsCommand() *cli.Command {
	return &cli.Command{
		Name:  "vectors",
		Usage: "write test vectors, to compare your own implementation with the specification",
		Description: "A vector is one step of one node. There is a file for each of seven stages, " +
			"from the Acceptor to membership.\n" +
			"docs/verify/port.md has the format, and an example of a port.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "out", Value: filepath.Join(console.OutDir, "vectors"),
				Usage: "directory for the files"},
		},
		Action: interruptible(func(_ context.Context, c *cli.Command) error {
			if err := writeVectors(c.String("out")); err != nil {
				return fmt.Errorf("vectors: %w", err)
			}
			return nil
		}),
	}
}

func writeVectors(dir string) error {
	if dir == "" {
		return errors.New("--out must name a directory")
	}
	if err := vectors.MakeDirs(dir); err != nil { // before the long work
		return fmt.Errorf("--out: %w", err)
	}
	var set *vectors.Set
	err := progress.During("generating vectors", func() (err error) {
		set, err = vectors.Generate()
		return err
	})
	if err != nil {
		return err
	}
	return set.Write(dir, console.Stdout)
}
