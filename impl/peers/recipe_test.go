package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRecipeForHashicorpRaft runs the code of docs/library/from-hashicorp-raft.md with the tests in
// testdata. It is here because only this module depends on hashicorp/raft.
func TestRecipeForHashicorpRaft(t *testing.T) {
	page, err := os.ReadFile("../../docs/library/from-hashicorp-raft.md")
	require.NoError(t, err)
	tests, err := os.ReadFile("testdata/recipe_test.go")
	require.NoError(t, err)

	files := append(regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(page, -1), [][]byte{nil, tests})
	dir, args := t.TempDir(), []string{"test", "-count=1", "-v"}
	for i, file := range files {
		path := filepath.Join(dir, fmt.Sprintf("part%d_test.go", i))
		require.NoError(t, os.WriteFile(path, file[1], 0o600))
		args = append(args, path)
	}

	output, err := exec.Command("go", args...).CombinedOutput()
	require.NoError(t, err, "%s", output)
	for _, name := range []string{"TestMove", "TestNewCluster", "TestSimulated"} {
		require.Contains(t, string(output), "--- PASS: "+name+" ")
	}
}
