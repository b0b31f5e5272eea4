package tlc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/coverage"
	"multipaxos/internal/testutil/testenv"
)

// The model's only action keeps firing when its decision is gone, and a repin must not hide that.
func TestModelThatNoLongerDecidesFails(t *testing.T) {
	testenv.NeedTLC(t)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Votes.tla"), []byte(`---- MODULE Votes ----
EXTENDS Naturals
CONSTANT Quorum
VARIABLE votes
LeaderHandleDecided(x) == 0
Init == votes = 0
Next == votes < 3 /\ votes' = IF votes = Quorum THEN LeaderHandleDecided(votes) ELSE votes + 1
====`), 0o644))
	path := filepath.Join(dir, ModelsFile)
	require.NoError(t, WriteModels(path, []Entry{{Name: "votes", Module: "Votes.tla", Cfg: "Votes.cfg",
		Purpose: "decides", Tier: Quick, Expect: ExpectPass}}))
	repin := func(quorum string) (Outcome, string) {
		config := "INIT Init NEXT Next CONSTANT Quorum = " + quorum
		require.NoError(t, os.WriteFile(filepath.Join(dir, "Votes.cfg"), []byte(config), 0o644))
		var out strings.Builder
		outcome, err := CheckSpec(t.Context(), &out, Options{Dir: dir, Names: []string{"votes"}, Repin: true})
		require.NoError(t, err)
		entries, err := ReadModels(path)
		require.NoError(t, err)
		require.True(t, entries[0].Decides, out.String())
		return outcome, out.String()
	}

	outcome, out := repin("2")
	require.Equal(t, OK, outcome, out)
	outcome, out = repin("5")
	assert.Equal(t, Violation, outcome, out)
	assert.Regexp(t, `no slot is decided .* remove "decides"`, out)
}

func TestDecisionIsRequiredOnlyIfPinnedAndReported(t *testing.T) {
	check := func(decides bool, evaluated map[coverage.Position]bool) Check {
		e := Entry{Module: "MC.tla", Decides: decides}
		c := Check{Entry: e, Result: Result{Verdict: Passed}, evaluated: evaluated}
		c.checkDecision(protocolSpec)
		return c
	}
	other := map[coverage.Position]bool{{Module: "MC", Line: 1, Column: 1}: true}
	assert.Len(t, check(true, other).Failures, 1)
	assert.Empty(t, check(false, other).Failures)
	assert.False(t, check(false, other).Entry.Decides)

	otherTLC := check(true, nil)
	assert.Empty(t, otherTLC.Failures)
	assert.Len(t, otherTLC.Notes, 1)
}

func TestApproximateModelMustKeepHalfOfItsStates(t *testing.T) {
	for distinct, want := range map[int64]string{1000: "ok", 50: "ok", 49: "FAIL"} {
		e := Entry{Expect: ExpectPass, Approximate: true, Distinct: 100}
		check := compare(e, 1, Result{Verdict: Passed, Distinct: distinct, Coverage: []ActionCoverage{{Generated: 1}}})
		assert.Equal(t, want, check.summary(false), distinct)
		assert.Equal(t, want != "ok", check.Moved, "whether the report offers --repin for %d states", distinct)
	}
}
