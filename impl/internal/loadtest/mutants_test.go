package loadtest

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

// loadMutants returns deliberate bugs of the server. The header killed-by of each names a workload.
func loadMutants(t *testing.T) []mutant.Mutant {
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	return mutants
}

// TestMutants checks that each mutant leaves a need of its workload unmet.
func TestMutants(t *testing.T) {
	testenv.Need(t, testenv.Release)
	mutants := loadMutants(t)
	target := mutant.Target{Root: testenv.Root(), Dir: t.TempDir(), Package: "./impl/internal/loadtest", Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)

	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			// The figures vary with the order of the goroutines, so a mutant may pass a single run.
			cmd, err := binary.Command(t.Context(), m.ID, "-test.count=10", "-test.failfast",
				"-test.run=Workloads/^"+regexp.QuoteMeta(m.Header["killed-by"])+"$")
			require.NoError(t, err)
			output, _ := cmd.CombinedOutput()
			require.Contains(t, string(output), unmetNeed, "%s survived", m.Path)
		})
	}
}

// TestMutants runs only before a release, so it would notice a renamed workload late.
func TestEachMutantNamesAWorkload(t *testing.T) {
	text, err := os.ReadFile("testdata/workloads.txt")
	require.NoError(t, err)
	for _, m := range loadMutants(t) {
		name := m.Header["killed-by"]
		assert.True(t, strings.Contains(string(text), "\n"+name+" "), "%s: no workload is named %q", m.Path, name)
	}
}
