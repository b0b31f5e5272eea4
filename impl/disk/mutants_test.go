package disk

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutation/mutant"
	"multipaxos/internal/testutil/testenv"
)

// TestMutants checks that this package's other tests detect each mutant of the write-ahead log.
func TestMutants(t *testing.T) {
	testenv.Need(t, testenv.Release)
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	target := mutant.Target{Root: "../..", Dir: t.TempDir(), Package: "./impl/disk", Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)
	runTests := func(t *testing.T, id string) (string, error) {
		cmd, err := binary.Command(t.Context(), id, "-test.failfast", "-test.short")
		require.NoError(t, err)
		output, err := cmd.CombinedOutput()
		return string(output), err
	}
	output, err := runTests(t, mutant.None)
	require.NoError(t, err, output)
	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			output, err := runTests(t, m.ID)
			require.Error(t, err, "%s survived", m.Path)
			require.Contains(t, output, "--- FAIL: ")
		})
	}
}
