package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
	"multipaxos/internal/testutil/testenv"
)

// The core needs only z3. A small system stands in for it.
func TestProofWithoutGo(t *testing.T) {
	z3 := testenv.NeedProgram(t, "z3")
	source, err := os.ReadFile(testenv.Path("checker/internal/coreproof/testdata/lock.proof"))
	require.NoError(t, err)
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("PATH", dir)
	require.NoError(t, os.Symlink(z3, "z3"))
	require.NoError(t, os.MkdirAll(filepath.Dir(coreproof.DefaultSource), 0o755))
	require.NoError(t, os.WriteFile(coreproof.DefaultSource, source, 0o644))

	code, stdout, _ := check(t, "proof")
	require.Zero(t, code, stdout)
	require.Regexp(t, `^The Go code was NOT proved.*"go"`, stdout)
	for _, part := range []string{"code", "server"} {
		code, _, _ = check(t, "proof", part)
		require.Equal(t, 2, code, part)
	}
}
