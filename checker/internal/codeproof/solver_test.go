package codeproof

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
)

// fakeSolver returns a solver that runs a shell script, and has no cache.
func fakeSolver(t *testing.T, script string) *solver {
	s := &solver{Path: filepath.Join(t.TempDir(), "z3"), timeout: time.Hour}
	require.NoError(t, os.WriteFile(s.Path, []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	return s
}

// Only unsat proves an obligation, and no other result of z3 affects a later run.
func TestOtherAnswersProveNothing(t *testing.T) {
	p, err := loadSmall(t, "", theoremOf(`holds("first", i <= 127); holds("second", i >= -128)`), "")
	require.NoError(t, err)
	runs, err := executeAll(p)
	require.NoError(t, err)
	for _, script := range []string{"echo unsat; echo unknown", "echo unsat", "echo unsat; echo timeout",
		"echo '(error x)'", "", "echo unsat; echo unsat; exit 2", "echo unsat; echo unsat; echo sat",
		"echo unsat; echo unsat; echo unsat", "echo unsat; echo unsat; kill -9 $$"} {
		c := newChecker(t, p)
		z3 := c.z3.Path
		c.z3.cache, c.z3.Path = t.TempDir(), fakeSolver(t, script).Path
		failed, err := c.solve(t.Context(), runs[0], safety)
		require.True(t, failed != nil || err != nil, script)

		c.z3.Path = z3
		for cached := range int64(2) {
			c.z3.asked.Clear() // as in a new run
			failed, err = c.solve(t.Context(), runs[0], safety)
			require.True(t, failed == nil && err == nil, script)
			require.Equal(t, cached, c.z3.cached.Load(), script)
		}
	}
}

func TestErrorsOfTheSolver(t *testing.T) {
	for script, want := range map[string]string{
		"echo '(error x)'; exec sleep 1000": "rejected a query: (error x)",
		"echo what; exec sleep 1000":        `unexpected output "what"`,
		"echo unsat; echo sat":              "2 answers to 1 queries",
		"echo unsat; exit 2":                "exit status 2",
		"echo unsat; exec cat /dev/zero":    "signal: killed",
	} {
		_, err := fakeSolver(t, script).answers(t.Context(), "", 1, coreproof.Unsat)
		require.ErrorContains(t, err, want, script)
	}

	hanging := fakeSolver(t, "echo unsat; exec sleep 1000")
	hanging.timeout = 10 * time.Millisecond
	_, err := hanging.answers(t.Context(), "", 1, coreproof.Unsat)
	require.ErrorIs(t, err, context.DeadlineExceeded)
}

func TestCacheAnswersOnlyTheSameQuestion(t *testing.T) {
	t.Chdir(t.TempDir())
	ask := func(prints, cache, version, script string, want coreproof.Answer) coreproof.Answer {
		s := fakeSolver(t, "echo "+prints)
		s.cache, s.Version = cache, version
		answers, err := s.answers(t.Context(), script, 1, want)
		require.NoError(t, err)
		return answers[0]
	}
	require.Equal(t, coreproof.Unsat, ask("unsat", ".", "1", "a", coreproof.Unsat))
	require.Equal(t, coreproof.Unsat, ask("unknown", ".", "1", "a", coreproof.Unsat))

	require.Equal(t, coreproof.Unknown, ask("unknown", "", "1", "a", coreproof.Unsat))
	require.Equal(t, coreproof.Unknown, ask("unknown", ".", "2", "a", coreproof.Unsat))
	require.Equal(t, coreproof.Unknown, ask("unknown", ".", "1", "b", coreproof.Unsat))
	require.Equal(t, coreproof.Unknown, ask("unknown", ".", "1", "a", coreproof.Sat))
}

func TestCrashOfSolverNamesRule(t *testing.T) {
	p, err := loadSmall(t, "", theoremOf(`holds("first", i <= 127); holds("second", i >= -128)`), "")
	require.NoError(t, err)
	runs, err := executeAll(p)
	require.NoError(t, err)
	const crash = "kill -KILL $$"
	for script, rule := range map[string]string{
		crash:                  "first",
		"echo unsat; " + crash: "second",
		`[ -e "$0.ran" ] && ` + crash + `; : >"$0.ran"; echo unsat; echo unknown`: "second", // in a retry
	} {
		c := &checker{program: p, z3: fakeSolver(t, script)}
		_, err := c.solve(t.Context(), runs[0], safety)
		require.ErrorContains(t, err, "signal: killed, so this rule is not proved: "+rule, script)
	}

	c := &checker{program: p, z3: fakeSolver(t, crash)}
	_, err = c.reportFailure(t.Context(), &job{run: runs[0], failed: runs[0].part(safety)[1]})
	require.ErrorContains(t, err, "this rule is not proved: second", "in the search for a counterexample")
}
