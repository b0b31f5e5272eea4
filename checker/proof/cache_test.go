package proof

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCacheHoldsOnlySuccessesOfTheSameQueries(t *testing.T) {
	o := Options{Source: lockProof, Only: []string{"step"}, Cache: t.TempDir()}
	checkWith := func(answer string) Outcome {
		fakeZ3(t, "echo "+answer)
		return Check(t.Context(), io.Discard, o)
	}
	require.Equal(t, Violation, checkWith("sat"))
	require.Equal(t, Violation, checkWith("sat"))
	require.Equal(t, OK, checkWith("unsat"))
	require.Equal(t, OK, checkWith("sat"), "z3 is not asked again")

	o.Source = filepath.Join(t.TempDir(), "lock.proof")
	changed := strings.Replace(lock(t), "guard Free free", "guard Free true", 1)
	require.NoError(t, os.WriteFile(o.Source, []byte(changed), 0o644))
	require.Equal(t, Violation, checkWith("sat"))
}
