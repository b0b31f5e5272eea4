package zoo

import (
	"context"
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
