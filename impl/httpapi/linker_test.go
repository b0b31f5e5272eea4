package httpapi

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// If the library looked up a method by a variable name or by its index, as text/template does, the
// linker would keep all exported methods in the user's program.
func TestLongUnusedMethodsAreNotLinked(t *testing.T) {
	testenv.Need(t, testenv.CI)
	path := filepath.Join(t.TempDir(), "linked")
	output, err := exec.Command("go", "build", "-ldflags=-w", "-o", path, "./testdata/linked").CombinedOutput()
	require.NoError(t, err, "%s", output)
	program, err := os.ReadFile(path)
	require.NoError(t, err)
	require.True(t, bytes.Contains(program, []byte("main.(*machine).Apply")))
	require.False(t, bytes.Contains(program, []byte("main.(*machine).NeverCalled")))
}
