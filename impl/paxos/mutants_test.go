package paxos

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutation/mutant"
	"multipaxos/internal/testutil/testenv"
)

// No theorem covers routes and trials, so each of these bugs must fail the short test in its header
// "killed-by".
func TestMutantsOfRoutesAndTrials(t *testing.T) {
	testenv.Need(t, testenv.Release)
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	target := mutant.Target{Root: "../..", Dir: t.TempDir(), Package: "./impl/paxos", Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)
	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			test := m.Header["killed-by"]
			cmd, err := binary.Command(t.Context(), m.ID, "-test.short", "-test.run=^"+test+"$")
			require.NoError(t, err)
			outcome, err := mutant.RunTest(t.Context(), cmd, ".", 0)
			require.NoError(t, err)
			require.Contains(t, string(outcome.Output), "--- FAIL: "+test+" ")
		})
	}
}
