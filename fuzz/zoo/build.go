package zoo

import (
	"context"
	"os/exec"
	"path"
	"path/filepath"

	"multipaxos/internal/mutant"
)

// Build compiles a program of the module, like "./checker/cmd/check", into dir, with the known bug
// b planted in its protocol. It returns the program's path.
func (b Bug) Build(ctx context.Context, moduleRoot, dir, program string) (string, error) {
	output := filepath.Join(dir, path.Base(program))
	return output, mutant.Target{Root: moduleRoot, Dir: dir, Package: program}.Build(ctx, b.mutant(), output)
}

// A Together is one executable that has all the known bugs of this package planted in it, of which
// an environment variable enables one. Trying a bug thus costs a fraction of a build. Only bugs
// that change nothing but function bodies can share the executable; Command builds each of the
// others on its own.
type Together struct{ binary *mutant.Binary }

// BuildTogether compiles a program of the module, such as "./checker/cmd/check", with all bugs,
// into dir.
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

// Command returns a command that runs the program with one bug, or without any if id is "none".
func (t *Together) Command(ctx context.Context, id string, args ...string) (*exec.Cmd, error) {
	if _, err := Find(id); err != nil && id != mutant.None {
		return nil, err
	}
	return t.binary.Command(ctx, id, args...)
}
