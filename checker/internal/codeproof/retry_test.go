package codeproof

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The solver gives up unless it has one particular seed. A retry must prove the first obligation,
// and must not skip the false one after it.
func TestUnknownIsRetriedWithOtherSeeds(t *testing.T) {
	p, err := loadSmall(t, "", theoremOf(`holds("true", i <= 127); holds("false", i >= 0)`), "")
	require.NoError(t, err)
	runs, err := executeAll(p)
	require.NoError(t, err)

	const unlucky = "#!/bin/sh\nread -r line; case $line in *'seed %d)') exec '%s' -in;; esac; echo unknown\n"
	for seed, want := range map[int]string{2: "false", 99: "true"} {
		c := newChecker(t, p)
		script := fmt.Appendf(nil, unlucky, seed, c.z3.Path)
		c.z3.cache, c.z3.Path = "", filepath.Join(t.TempDir(), "z3")
		require.NoError(t, os.WriteFile(c.z3.Path, script, 0o755))

		failed, err := c.solve(t.Context(), runs[0], safety)
		require.NoError(t, err)
		require.NotNil(t, failed)
		require.Equal(t, want, failed.rule)
	}
}

// After a retry, the remaining obligations must not get the answers to earlier ones.
func TestRetriedScriptResumesAtTheNextObligation(t *testing.T) {
	p, err := loadSmall(t, "",
		theoremOf(`holds("easy", i > 0); holds("hard", i > 1); holds("false", i > 2); holds("easy", i > 3)`), "")
	require.NoError(t, err)
	runs, err := executeAll(p)
	require.NoError(t, err)

	c := &checker{z3: fakeSolver(t, `hard=unknown; while read -r line; do case $line in
		*seed*) hard=unsat;; "; easy") echo unsat;; "; hard") echo $hard;; "; false") echo sat;; esac; done`)}
	failed, err := c.solve(t.Context(), runs[0], safety)
	require.NoError(t, err)
	require.NotNil(t, failed)
	require.Equal(t, "false", failed.rule)
}
