package simhook

import (
	"os"
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/synctrace"
	"multipaxos/internal/testutil/testenv"
)

// TestMutants checks that the code which a simulated run replaces has tests of its own. The header
// killed-by names a test in the package that the mutant edits. The transport and the HTTP client
// keep their mutants themselves.
func TestMutants(t *testing.T) {
	testenv.Need(t, testenv.Release)
	synctrace.Need(t)
	all, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	byPackage := map[string][]mutant.Mutant{}
	for _, m := range all {
		dir := path.Dir(m.Hunks[0].File)
		byPackage[dir] = append(byPackage[dir], m)
	}

	for dir, mutants := range byPackage {
		target := mutant.Target{Root: testenv.Root(), Dir: t.TempDir(), Package: "./" + dir, Test: true}
		binary, err := target.BuildAll(t.Context(), mutants)
		require.NoError(t, err)
		for _, m := range mutants {
			t.Run(m.ID, func(t *testing.T) {
				test := m.Header["killed-by"]
				for id, want := range map[string]string{mutant.None: "--- PASS: ", m.ID: "--- FAIL: "} {
					cmd, err := binary.Command(t.Context(), id, "-test.v", "-test.run=^"+test+"$")
					require.NoError(t, err)
					output, _ := cmd.CombinedOutput()
					require.Contains(t, string(output), want+test)
				}
			})
		}
	}
}
