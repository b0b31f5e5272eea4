package fullsim

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// A knownFailure is a run that breaks a property, for a reason that is not yet removed.
// It is stored as options, because a seed names another run as soon as the draws change.
type knownFailure struct {
	Clause  string
	Cause   string
	Options json.RawMessage
}

// TestLongKnownFailures checks that each run in testdata/failures still fails as its file says.
func TestLongKnownFailures(t *testing.T) {
	testenv.Long(t)
	paths, err := filepath.Glob("testdata/failures/*.json")
	require.NoError(t, err)
	if len(paths) == 0 {
		t.Skip("no failure is known")
	}

	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			var known knownFailure
			require.NoError(t, json.Unmarshal(text, &known))
			require.NotEmpty(t, known.Cause)
			o, err := Parse(string(known.Options))
			require.NoError(t, err)

			_, err = Run(o)
			var v *Violation
			require.ErrorAs(t, err, &v, "delete the file if its cause is fixed; otherwise find new options")
			require.Equal(t, known.Clause, v.Clause, "%.500v\n%s", v, v.Again())
		})
	}
}

// TestLongRegressions repeats runs that have shown a fault of the server, and that few seeds draw.
func TestLongRegressions(t *testing.T) {
	testenv.Long(t)
	paths, err := filepath.Glob("testdata/regressions/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, paths)

	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			o, err := Parse(string(text))
			require.NoError(t, err)
			requirePasses(t, o)
		})
	}
}
