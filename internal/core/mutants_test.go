package core_test

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs"
	"multipaxos/internal/mutant"
)

var seeds = flag.Uint64("seeds", 20, "number of seeds that TestSoak runs")

// TestSoak validates the first runs of a soak. It fails with the first verdict.
func TestSoak(t *testing.T) {
	for seed := uint64(1); seed <= *seeds; seed++ {
		s := runs.SoakScenario(seed)
		s.Unjudged = true
		o, err := s.Run(nil, nil)
		require.NoError(t, err)
		if v := o.Refinement; v != nil {
			t.Fatalf("seed %d: %s: %s\nreproduce it with: %s", seed, v.Conjunct, v.Field, s.Command())
		}
	}
}

// TestMutants makes each unsafe change in the code and the Go model alike, so that they agree with
// each other. TestSoak, which make check runs, must then fail on a guard of the core. The diffs
// also change the specification: package proof has TLC check that.
func TestMutants(t *testing.T) {
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	for i, m := range mutants {
		mutants[i].Hunks = slices.DeleteFunc(m.Hunks, func(h mutant.Hunk) bool { return !strings.HasSuffix(h.File, ".go") })
	}
	target := mutant.Target{Root: "../..", Dir: t.TempDir(), Package: "./internal/core", Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)
	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			cmd, err := binary.Command(t.Context(), m.ID, "-test.run=^TestSoak$")
			require.NoError(t, err)
			output, err := cmd.CombinedOutput()
			require.Error(t, err, "%s survived", m.Path)
			require.Contains(t, string(output), refine.Core+": "+m.Header["killed-by"]+"(")
			t.Logf("%s", output)
		})
	}
}
