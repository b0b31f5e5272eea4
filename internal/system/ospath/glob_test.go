package ospath

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGlobOmitsHiddenFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), ".hidden[1]")
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "A.tla"), nil, 0o644))
	require.NoError(t, os.Symlink("me@laptop.1234", filepath.Join(dir, ".#A.tla")))
	paths, err := Glob(dir, "*.tla")
	require.NoError(t, err)
	require.Equal(t, []string{filepath.Join(dir, "A.tla")}, paths)
}
