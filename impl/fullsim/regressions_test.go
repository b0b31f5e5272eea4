package fullsim

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// TestLongRegressions repeats runs that have shown a fault of the server, and that few seeds draw.
func TestLongRegressions(t *testing.T) {
	testenv.Long(t)
	forEachRun(t, "testdata/regressions", func(t *testing.T, o Options) { requirePasses(t, o) })
}

// forEachRun runs a subtest with each file of options in a directory.
func forEachRun(t *testing.T, dir string, test func(*testing.T, Options)) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.json"))
	require.NoError(t, err)
	require.NotEmpty(t, paths)

	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) { test(t, readOptions(t, path)) })
	}
}

func readOptions(t *testing.T, path string) Options {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	o, err := Parse(string(text))
	require.NoError(t, err)
	return o
}
