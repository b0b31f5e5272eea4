package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/host"
)

// playgroundProgram writes the page. It is compiled on each use, because all parts of the page must
// come from the same checkout, which may be newer than this program.
const playgroundProgram = "./internal/playground"

func playgroundCommand() *cli.Command {
	return &cli.Command{
		Name:  "playground",
		Usage: "write the playground: a page with lessons and challenges, in which the protocol runs",
		Description: "The page is one file, which works offline and on any static host. It is compiled from the\n" +
			"checkout, with your edits, so run this in the project's root directory.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "o", Value: ".bin/playground.html", Usage: "write the page to this `FILE`"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if !isFile(filepath.Join(playgroundProgram, "main.go")) {
				return errors.New("playground: the page is built from source; run this in the project's root directory")
			}
			dir, err := os.MkdirTemp("", "playground")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)

			// With go run, the program's exit code would be lost.
			writer := filepath.Join(dir, "playground")
			build := exec.CommandContext(ctx, "go", "build", "-o", writer, playgroundProgram)
			if log, err := build.CombinedOutput(); err != nil {
				return fmt.Errorf("playground: go build: %w %s", err, host.LastLine(log))
			}
			return delegate(ctx, exec.CommandContext(ctx, writer, c.String("o")))
		},
	}
}
