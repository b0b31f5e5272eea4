package hunt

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
	"multipaxos/internal/progress"
)

// checkPackage is the program that the measurements build with mutants.
const checkPackage = "./checker/cmd/check"

func inModuleRoot() error {
	if _, err := os.Stat("go.mod"); err != nil {
		return fmt.Errorf("mutants are built from source; run this in the project's root directory: %w", err)
	}
	return nil
}

// withMutant builds the program with the mutant, calls do, and removes the program.
func withMutant(ctx context.Context, bug zoo.Bug, do func(program string) error) (err error) {
	if err := inModuleRoot(); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "planted")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var program string
	err = progress.During("building the program with the bug "+bug.ID, func() (err error) {
		program, err = bug.Build(ctx, ".", dir, checkPackage)
		return err
	})
	if err == nil {
		err = do(program)
	}
	if ctx.Err() != nil {
		err = ctx.Err() // a signal also ends the compiler and the program, with other errors
	}
	return err
}

// eachMutant calls do concurrently with a build for each mutant, and shows progress. After an error
// it starts no more builds.
func eachMutant(ctx context.Context, bugs []zoo.Bug, workers int, do func(bug zoo.Bug, program string) error) error {
	bar := progress.New("bugs", len(bugs))
	defer bar.End()
	var (
		group   sync.WaitGroup
		slots   = make(chan struct{}, workers)
		mutex   sync.Mutex
		problem error
		done    int
	)
	for _, bug := range bugs {
		slots <- struct{}{}
		mutex.Lock()
		over := problem != nil || ctx.Err() != nil
		mutex.Unlock()
		if over {
			break
		}
		group.Go(func() {
			defer func() { <-slots }()
			err := withMutant(ctx, bug, func(program string) error { return do(bug, program) })
			mutex.Lock()
			defer mutex.Unlock()
			if err != nil {
				problem = errors.Join(problem, fmt.Errorf("%s: %w", bug.ID, err))
			}
			done++
			bar.Set(done)
		})
	}
	group.Wait()
	return cmp.Or(problem, ctx.Err())
}

// runForOne is like runForJSON, for a program that prints one result.
func runForOne[T any](ctx context.Context, program string, args ...string) (result T, err error) {
	list, err := runForJSON[T](ctx, program, args...)
	if err != nil {
		return result, err
	}
	if len(list) != 1 {
		return result, fmt.Errorf("the mutated program printed %d results instead of one: %v", len(list), list)
	}
	return list[0], nil
}

// runForJSON runs a program that was built with a mutant, and decodes the JSON values that it
// prints. Exit code 1 means that it found the bug.
func runForJSON[T any](ctx context.Context, program string, args ...string) (list []T, err error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1") // otherwise idle work of the garbage collector counts as CPU time
	output, err := cmd.Output()
	if exit := new(exec.ExitError); err != nil && !(errors.As(err, &exit) && exit.ExitCode() == 1) {
		if exit != nil {
			output = exit.Stderr
		}
		return nil, fmt.Errorf("the mutated program: %w: %s", err, bytes.TrimSpace(output))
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
