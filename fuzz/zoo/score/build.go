package score

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"

	"multipaxos/fuzz/zoo"
	"multipaxos/internal/system/parallel"
	"multipaxos/internal/text/progress"
)

// This file builds and runs programs that contain mutants, the known bugs of package zoo. A checker
// can only examine the protocol that its own program was compiled with, so each measurement runs in
// a child process. All mutants are compiled into one executable, and each child enables one of
// them.

// checkPackage is the program that the measurements build with mutants.
const checkPackage = "./checker/cmd/check"

// A mutatedProgram is the check program, or a test, with one mutant enabled.
type mutatedProgram struct {
	all *zoo.Together
	bug string
}

func (p mutatedProgram) command(ctx context.Context, args ...string) (cmd *exec.Cmd, err error) {
	err = progress.During("building with the bug "+p.bug, func() (err error) {
		cmd, err = p.all.Command(ctx, p.bug, args...)
		return err
	})
	return cmd, err
}

// withAllMutants compiles a package with all mutants, calls do with the result, a zoo.Together, and
// removes the executables. One build for each mutant would take far longer than the measurements.
func withAllMutants(ctx context.Context, pkg string,
	build func(ctx context.Context, root, dir, pkg string) (*zoo.Together, error), do func(*zoo.Together) error,
) (err error) {
	if _, err := os.Stat("go.mod"); err != nil {
		return fmt.Errorf("mutants are built from source; run this in the project's root directory: %w", err)
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var all *zoo.Together
	err = progress.During("building "+pkg+" with all bugs", func() (err error) {
		all, err = build(ctx, ".", dir, pkg)
		return err
	})
	if err == nil {
		err = do(all)
	}
	return cmp.Or(ctx.Err(), err) // A signal also ends the compiler and the program, with other errors.
}

// eachMutant calls do concurrently with the check program of each mutant.
func eachMutant(ctx context.Context, bugs []zoo.Bug, workers int, do func(mutatedProgram) error) error {
	if len(bugs) == 0 {
		return nil
	}
	return withAllMutants(ctx, checkPackage, zoo.BuildTogether, func(all *zoo.Together) error {
		return eachBug(ctx, bugs, workers, func(bug string) error { return do(mutatedProgram{all, bug}) })
	})
}

// eachBug calls do concurrently, and shows progress. After an error it makes no more calls.
func eachBug(ctx context.Context, bugs []zoo.Bug, workers int, do func(bug string) error) error {
	bar := progress.New("bugs", len(bugs))
	defer bar.End()
	var mutex sync.Mutex
	done := 0
	return parallel.For(ctx, workers, len(bugs), func(_, i int) error {
		if err := do(bugs[i].ID); err != nil {
			return fmt.Errorf("%s: %w", bugs[i].ID, err)
		}
		mutex.Lock()
		defer mutex.Unlock()
		done++
		bar.Set(done)
		return nil
	})
}

// runForJSON runs a program that was built with a mutant, and decodes the JSON values that it
// prints. Exit code 1 means that it found the bug.
func runForJSON[T any](ctx context.Context, program mutatedProgram, args ...string) (list []T, err error) {
	cmd, err := program.command(ctx, args...)
	if err != nil {
		return nil, err
	}
	cmd.Env = append(cmd.Env, "GOMAXPROCS=1") // otherwise idle work of the garbage collector counts as CPU time
	output, err := cmd.Output()
	exit, hasExited := errors.AsType[*exec.ExitError](err)
	foundBug := hasExited && exit.ExitCode() == 1
	if err != nil && !foundBug {
		var stderr []byte
		if hasExited {
			stderr = exit.Stderr
		}
		return nil, fmt.Errorf("the mutated program: %w: %s", err, bytes.TrimSpace(stderr))
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var x T
		if err := decoder.Decode(&x); err != nil {
			return nil, fmt.Errorf("the mutated program printed invalid JSON %q: %w", output, err)
		}
		list = append(list, x)
	}
	return list, nil
}
