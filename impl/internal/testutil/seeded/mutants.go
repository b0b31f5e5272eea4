package seeded

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutation/mutant"
)

// KillMutants checks that the random tests of a package detect each mutant in its testdata/mutants.
// The header killed-by names the test, in which a seed must fail. dir is the package's directory,
// relative to the module's root.
func KillMutants(t *testing.T, dir string) {
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	root := strings.Repeat("../", strings.Count(dir, "/")+1)
	target := mutant.Target{Root: root, Dir: t.TempDir(), Package: "./" + dir, Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)
	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			// Seeds do not fix the order of goroutines, so a mutant may need more than one round.
			test := m.Header["killed-by"]
			cmd, err := binary.Command(t.Context(), m.ID, "-test.run=^"+test+"$", "-test.count=10", "-test.failfast")
			require.NoError(t, err)
			outcome, err := mutant.RunTest(t.Context(), cmd, ".", 0)
			require.NoError(t, err)
			failure := regexp.MustCompile(`--- FAIL: ` + test + `/\d+.*(\n.*){0,8}`).Find(outcome.Output)
			require.NotNil(t, failure, "%s survived: %.2000s", m.Path, outcome.Output)
			t.Logf("%v of CPU: %.600s", outcome.CPU.Round(time.Millisecond), failure)
		})
	}
}
