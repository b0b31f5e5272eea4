// Package console has what all subcommands of check share: the output, the errors that decide the
// exit code, and the name by which a report tells the user to call the program.
package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"multipaxos/internal/cli/clinote"
	"multipaxos/internal/text/shell"
)

// OutDir is the default directory for the files that commands write.
const OutDir = "histories/out"

// GalleryDir has the saved runs that are kept under version control.
const GalleryDir = "histories"

// ErrViolated ends a command that has reported a violation.
var ErrViolated = errors.New("a property is violated")

// ErrInterrupted ends a command that a signal stopped.
var ErrInterrupted = errors.New("interrupted")

// An ExitStatus ends a command that has already reported why, with this exit code.
type ExitStatus int

func (ExitStatus) Error() string { return "the command has failed" }

// RunChecks runs the checks in order. It continues after a violation, and stops at any other error.
// It returns a violation rather than a later error, so that the violation decides the exit code.
func RunChecks(checks ...func() error) (failed error) {
	for _, check := range checks {
		if err := check(); err != nil && !errors.Is(err, ErrViolated) {
			return cmp.Or(failed, err)
		} else if err != nil {
			failed = err
		}
	}
	return failed
}

// UntilCanceled runs work that cannot be canceled. If ctx ends first, it returns [ErrInterrupted]
// with the name as a prefix, and leaves work running.
func UntilCanceled(ctx context.Context, name string, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", name, ErrInterrupted)
	}
}

// Delegate runs another build of this program on the same standard streams, and adopts its exit
// code. That build reports its own errors.
func Delegate(ctx context.Context, cmd *exec.Cmd) error {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	err := cmd.Run()
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case exited && exit.ExitCode() == 1:
		return ErrViolated
	case ctx.Err() != nil:
		return ErrInterrupted
	case exited && exit.ExitCode() == 2:
		return ExitStatus(2)
	}
	return err
}

// FromSource is the command line that runs this program without building it first.
const FromSource = "go run ./checker/cmd/check"

// Program returns how the user called this program. A binary that was built by go run, a test or a
// mutant is temporary, so the result then names the source.
func Program() string {
	name := os.Args[0]
	if strings.HasSuffix(name, ".test") {
		return FromSource
	}
	isFromGoRun := strings.Contains(name, "go-build")
	hasMutant := strings.Contains(name, string(filepath.Separator)+"planted") // see package mutants
	if !isFromGoRun && !hasMutant {
		return shell.Quote(name)
	}
	if info, ok := debug.ReadBuildInfo(); ok && !strings.HasSuffix(info.Path, "checker/cmd/check") {
		return "go run " + info.Path // a user's program that calls Main
	}
	return FromSource
}

// Notes are remarks on the command line. They never change the exit code.
type Notes struct{ Command *cli.Command }

// NoEffect says that the flag, if it was given, has no effect in the case that where describes.
func (n Notes) NoEffect(where, flag string) { clinote.NoEffect(n.Command, where, flag) }

// KeepVerdict lets a violation decide the exit code, even if its files could not be written.
func (n Notes) KeepVerdict(verdict, unsaved error) error {
	if unsaved != nil && verdict != nil {
		clinote.Printf(n.Command, "not saved: %v", unsaved)
	}
	return cmp.Or(verdict, unsaved)
}

// Stdout is standard output.
var Stdout = new(output)

// Print, Printf and Println write to [Stdout], which keeps the error.
func Print(args ...any)                 { fmt.Fprint(Stdout, args...) }
func Printf(format string, args ...any) { fmt.Fprintf(Stdout, format, args...) }
func Println(args ...any)               { fmt.Fprintln(Stdout, args...) }

// output remembers a failed write, so that a command on a full disk fails.
type output struct {
	mu  sync.Mutex
	err error
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n, err := os.Stdout.Write(b)
	o.err = cmp.Or(o.err, err)
	return n, err
}

// Fd lets callers detect whether the output is a terminal.
func (o *output) Fd() uintptr { return os.Stdout.Fd() }

// TakeError returns the first write error, and clears it.
func (o *output) TakeError() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	err := o.err
	o.err = nil
	return err
}
