package paxos_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/scenario"
)

var update = flag.Bool("update", false, "rewrite the golden files; review the diff before committing it")

// TestScenario plays the scenarios in testdata, whose format package scenario describes. With -update
// it rewrites their expected output.
func TestScenario(t *testing.T) {
	files, err := filepath.Glob("testdata/[^.]*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files, "no scenario scripts")
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(file)
			require.NoError(t, err)
			got, problems := scenario.Play(string(want))
			if *update && len(problems) == 0 {
				require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
				return
			}
			for _, p := range problems {
				t.Errorf("%s: %v", file, p)
			}
			assert.Equal(t, string(want), got, "output differs from %s", file)
		})
	}
}
