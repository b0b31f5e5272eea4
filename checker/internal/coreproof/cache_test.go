package coreproof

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

func TestCacheEntryDependsOnTheSolverAndTheClaim(t *testing.T) {
	o := Options{Source: lockProof, Only: []string{"step"}, Cache: t.TempDir()}
	fakeZ3(t, "echo unsat")
	require.Equal(t, OK, Check(t.Context(), io.Discard, o))
	const newer = "#!/bin/sh\ncase $1 in --version) echo Z3 version 10;; *) echo sat;; esac\n"
	require.NoError(t, os.WriteFile(filepath.Join(os.Getenv("PATH"), "z3"), []byte(newer), 0o755))
	require.Equal(t, Violation, Check(t.Context(), io.Discard, o))

	var r run
	require.NotEqual(t, r.cacheEntry([]Obligation{{Want: Sat}}), r.cacheEntry([]Obligation{{Want: Unsat}}))
}

func TestDamagedCacheEntryIsIgnored(t *testing.T) {
	entry := filepath.Join(t.TempDir(), "entry")
	for _, text := range []string{"", `["",`, `["",1]`} {
		require.NoError(t, os.WriteFile(entry, []byte(text), 0o644))
		require.Nil(t, readCacheEntry(entry), text)
	}
}
