package stategraph

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write the golden files")

func checkGolden(t *testing.T, path, found string) {
	t.Helper()
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(found), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), found,
		"if the change is intended, run go test ./checker/internal/stategraph -update")
}
