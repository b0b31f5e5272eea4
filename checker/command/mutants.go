package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"multipaxos/fuzz/zoo"
	"multipaxos/internal/text/progress"
)

// mutantProgram is this program, built with all mutants. It is built on first use, and removed when
// the command ends.
var mutantProgram mutantBuild

type mutantBuild struct {
	dir     string
	program *zoo.Together
}

func (p *mutantBuild) remove() error {
	dir := p.dir
	*p = mutantBuild{}
	return os.RemoveAll(dir)
}

// command returns a command that runs the program with one mutant.
func (p *mutantBuild) command(ctx context.Context, bug string, args ...string) (*exec.Cmd, error) {
	if _, err := zoo.Find(bug); err != nil {
		return nil, err
	}
	if err := p.build(ctx); err != nil {
		return nil, err
	}
	return p.program.Command(ctx, bug, args...)
}

func (p *mutantBuild) build(ctx context.Context) (err error) {
	if p.program != nil {
		return nil
	}
	if !isFile("go.mod") {
		return errors.New("mutants are built from source; run this in the project's root directory")
	}
	if p.dir, err = os.MkdirTemp("", "planted"); err == nil {
		fmt.Fprintln(os.Stderr, "compiling the program with the injected bug; the first time takes a minute or two")
		err = progress.During("building the program with all mutants", func() (err error) {
			p.program, err = zoo.BuildTogether(ctx, ".", p.dir, "./checker/cmd/check")
			return err
		})
	}
	return err
}
