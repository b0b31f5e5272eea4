package tlc

import (
	"bytes"
	_ "embed"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/coverage"
	"multipaxos/internal/testutil/testenv"
)

//go:embed coverage/testdata/MultiPaxos.tla
var branchSpec string

// reachDir writes a specification in which most branches are never taken.
func reachDir(t *testing.T, unreached string) (string, []Entry) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"MultiPaxos.tla": branchSpec, "M.cfg": "INIT Init\nNEXT Next\n", coverage.UnreachedFile: unreached,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return dir, []Entry{{Name: "m", Module: "MultiPaxos.tla", Cfg: "M.cfg", Purpose: "p", Tier: Quick,
		Expect: ExpectPass, Distinct: 3, Generated: 3, Depth: 3, Cover: []string{"Grow"}}}
}

const allUnreached = `# what Up and Sort do is of no interest
Up: IF a > 2 - unused
Up: IF a > 2 ELSE - unused
Up: IF a < 0 - unused
Up: IF a < 0 ELSE - unused
Sort: CASE a = 0 - unused
Sort: CASE TRUE - unused
Sort: CASE a = 1 /\ (CASE TRUE -> TRUE) - unused
Sort: CASE OTHER - unused
`

func TestLongReachReportsMissedBranches(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	t.Setenv(ResultsVariable, t.TempDir()) // Most runs below have the same inputs.
	dir, entries := reachDir(t, allUnreached+"Gone: IF x - unused\nGrow: Step - never so\n")
	flaw := entries[0]
	flaw.Name, flaw.Tier, flaw.Generated = "flaw", Flaws, 1
	r, err := Reach(t.Context(), dir, Quick, append(entries, flaw))
	require.NoError(t, err)
	path := filepath.Join(dir, coverage.UnreachedFile)
	require.Equal(t, []string{
		"no model takes Small: IF a < 5 ELSE",
		"no model takes Never: Step",
		`add a model that does, or list it in ` + path + ` as "BRANCH - reason"`,
		path + ":10: there is no branch Gone: IF x",
		path + ":11: m takes Grow: Step: take it off the list",
	}, r.Failures)
	require.Equal(t, 12, r.Branches)
	require.Equal(t, []string{"m"}, r.Models)
	require.Equal(t, map[string]int{"m": 2}, r.First)

	dir, entries = reachDir(t, allUnreached+
		"Small: IF a < 5 ELSE - x stays small\n[full]\nNever: Step - x stays small\n")
	require.NoError(t, WriteModels(filepath.Join(dir, ModelsFile), entries))
	var out bytes.Buffer
	outcome, err := CheckSpec(t.Context(), &out, Options{Dir: dir})
	require.NoError(t, err)
	require.Equal(t, OK, outcome, out.String())
	require.Contains(t, out.String(), "12 branches, 10 listed in ")
	full, err := Reach(t.Context(), dir, Full, entries)
	require.NoError(t, err)
	require.Equal(t, "no model takes Never: Step", full.Failures[0],
		"the full tier must take the branches below [full]")
	require.NoError(t, os.Remove(filepath.Join(dir, coverage.UnreachedFile)))
	out.Reset()
	outcome, err = CheckSpec(t.Context(), &out, Options{Dir: dir})
	require.NoError(t, err)
	require.Equal(t, Violation, outcome)
	require.Contains(t, out.String(), "  no model takes Never: Step\n")
}

// Coverage recorded during the checks must match that of the instrumented copy. If a branch is
// missing, the copy must be consulted.
func TestBranchCoverageFromModelRuns(t *testing.T) {
	testenv.NeedTLC(t)
	dir, entries := reachDir(t, allUnreached+"Small: IF a < 5 ELSE - x stays small\nNever: Step - so is this\n")
	checks, err := CheckModels(t.Context(), dir, entries, 1, Reporter{})
	require.NoError(t, err)
	r, enough, err := reachedInChecks(dir, Quick, checks)
	require.NoError(t, err)
	require.True(t, enough)
	require.Equal(t, map[string]int{"m": 2}, r.First)
	for list, want := range map[string]bool{"Never: Step - x\nSmall: IF a < 5 ELSE - x\n": true, allUnreached: false} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, coverage.UnreachedFile), []byte(list), 0o644))
		_, enough, err = reachedInChecks(dir, Smoke, checks)
		require.NoError(t, err)
		require.Equal(t, want, enough, "the tier Smoke must take each action, but no other branch")
	}
	for _, list := range []string{allUnreached,
		allUnreached + "Small: IF a < 5 ELSE - x\nNever: Step - x\nGrow: Step - never so\n"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, coverage.UnreachedFile), []byte(list), 0o644))
		_, enough, err = reachedInChecks(dir, Quick, checks)
		require.NoError(t, err)
		require.False(t, enough, list)
	}
}

// Models that added coverage last time run first, and running models are cancelled once all
// branches are taken.
func TestReachEndsWhenAllIsTaken(t *testing.T) {
	testenv.NeedTLC(t)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"MultiPaxos.tla": "---- MODULE MultiPaxos ----\nEXTENDS Integers\nVARIABLE x\n" +
			"Step(n, node) == x' = node\nMore == Step(1, x + 1)\nInit == x = 0\n" +
			"Next == More\n====\n",
		"M.cfg": "INIT Init\nNEXT Next\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	endless := Entry{Name: "endless", Module: "MultiPaxos.tla", Cfg: "M.cfg", Tier: Quick, Expect: ExpectPass,
		Generated: 9, Branches: 1}
	small := endless
	small.Name, small.Generated, small.Branches = "small", 1, 0
	require.Equal(t, []int{1, 0}, usefulFirst([]Entry{small, endless}))
	r, err := Reach(t.Context(), dir, Quick, []Entry{endless, endless})
	require.NoError(t, err)
	require.Empty(t, r.Failures)
	require.Equal(t, map[string]int{"endless": 1}, r.First)
}
