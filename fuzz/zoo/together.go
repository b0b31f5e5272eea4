package zoo

import (
	"context"
	"os/exec"

	"multipaxos/internal/mutant"
)

// Together is a program that is compiled once with all bugs that change only function bodies. An
// environment variable selects one of them, so trying a bug costs a fraction of a build.
type Together struct{ binary *mutant.Binary }

// BuildTogether compiles a program of the module, "./checker/cmd/check", with all bugs, into dir.
func BuildTogether(ctx context.Context, moduleRoot, dir, program string) (*Together, error) {
	return buildTogether(ctx, mutant.Target{Root: moduleRoot, Dir: dir, Package: program})
}

// BuildTestTogether compiles the tests of a package of the module with all bugs, into dir.
func BuildTestTogether(ctx context.Context, moduleRoot, dir, pkg string) (*Together, error) {
	return buildTogether(ctx, mutant.Target{Root: moduleRoot, Dir: dir, Package: pkg, Test: true})
}

func buildTogether(ctx context.Context, target mutant.Target) (*Together, error) {
	mutants, err := mutant.Load(bugs, "bugs")
	if err != nil {
		return nil, err
	}
	binary, err := target.BuildAll(ctx, mutants)
	if err != nil {
		return nil, err
	}
	return &Together{binary}, nil
}

// Command returns a command that runs the program with one bug, or without any if id is "none". A
// bug that changes more than function bodies is compiled on first use, on its own.
func (t *Together) Command(ctx context.Context, id string, args ...string) (*exec.Cmd, error) {
	if _, err := Find(id); err != nil && id != mutant.None {
		return nil, err
	}
	return t.binary.Command(ctx, id, args...)
}
