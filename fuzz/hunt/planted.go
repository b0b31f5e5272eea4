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

// command is the program that these measurements build with bugs, and run.
const command = "./checker/cmd/check"

func inModuleRoot() error {
	if _, err := os.Stat("go.mod"); err != nil {
		return fmt.Errorf("mutants are built from source; run this in the project's root directory: %w", err)
	}
	return nil
}

// withPlanted builds the program with the bug, and removes it when do returns.
func withPlanted(ctx context.Context, bug zoo.Bug, do func(program string) error) (err error) {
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
		program, err = bug.Build(ctx, ".", dir, command)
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

// eachPlanted calls do with the program built with each bug, several at a time, and shows its
// progress. After an error it begins with no other bug.
func eachPlanted(ctx context.Context, bugs []zoo.Bug, workers int, do func(bug zoo.Bug, program string) error) error {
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
			err := withPlanted(ctx, bug, func(program string) error { return do(bug, program) })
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

// onePlanted is runPlanted of a program that prints one result.
func onePlanted[T any](ctx context.Context, program string, args ...string) (result T, err error) {
	list, err := runPlanted[T](ctx, program, args...)
	if err != nil {
		return result, err
	}
	if len(list) != 1 {
		return result, fmt.Errorf("want one result of the planted program, found %v", list)
	}
	return list[0], nil
}

// runPlanted runs a program that was built with a bug, which may find it, and reads what it prints
// as JSON.
func runPlanted[T any](ctx context.Context, program string, args ...string) (list []T, err error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1") // otherwise idle work of the garbage collector counts as CPU time
	output, err := cmd.Output()
	if exit := new(exec.ExitError); err != nil && !(errors.As(err, &exit) && exit.ExitCode() == 1) {
		if exit != nil {
			output = exit.Stderr
		}
		return nil, fmt.Errorf("the planted program: %w: %s", err, bytes.TrimSpace(output))
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var x T
		if err := decoder.Decode(&x); err != nil {
			return nil, fmt.Errorf("want JSON of the planted program, found %q: %w", output, err)
		}
		list = append(list, x)
	}
	return list, nil
}
