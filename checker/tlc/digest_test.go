package tlc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestInputsDigest(t *testing.T) {
	files := map[string]string{
		"M.cfg": "\\* a model\nINIT Init\nNEXT Next\nCONSTANT N = 2\n",
		"M.tla": "---- MODULE M ----\nEXTENDS Base, TLC\nU == INSTANCE User\n" +
			"Next == Up /\\ U!Good\nOther == 5\n====\n",
		"User.tla": "---- MODULE User ----\nGood == TRUE\n====\n",
		"Part.tla": "---- MODULE Part ----\nInc == 1\n====\n",
		"Two.tla":  "---- MODULE Two ----\nInc == 2\n====\n",
		"Base.tla": "---- MODULE Base ----\nInc == 1 (* one *)\nVARIABLE x\nASSUME 1 < 7\nInit == x = 0\n" +
			"Up == \\/ x' = x + Inc\n      \\/ x' = 9\nTHEOREM 8 = 8\n====\n",
	}
	digest := func(old, changed string) string {
		dir := t.TempDir()
		for name, text := range files {
			edited := strings.Replace(text, old, changed, 1)
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(edited), 0o644))
		}
		d, err := Entry{Module: "M.tla", Cfg: "M.cfg"}.Inputs(dir)
		require.NoError(t, err)
		return d
	}
	pinned := digest("", "")
	for old, changed := range map[string]string{"a model": "text", "one": "1", "Other == 5": "Other == 6",
		"8 = 8": "TRUE", "Inc == 1 (* one *)": "EXTENDS Part", "Base, TLC": "TLC, Base"} {
		require.Equal(t, pinned, digest(old, changed), old)
	}
	for old, changed := range map[string]string{"N = 2": "N = 3", "Inc == 1": "Inc == 2", "TRUE": "FALSE",
		"1 < 7":      "1 > 7",
		"VARIABLE x": "VARIABLE x, y", "\n      \\/": "\n    \\/",
		"Inc == 1 (* one *)": "EXTENDS Two", "Base, TLC": "Base, Bags"} {
		require.NotEqual(t, pinned, digest(old, changed), old)
	}
}

func TestRepinRecordsOnlyModelsThatRanAsExpected(t *testing.T) {
	entries := []Entry{{Name: "ran", Unverified: true}, {Name: "failed", Digest: "old"},
		{Name: "idle", Unverified: true}}
	Repin(entries, []Check{{Entry: entries[0], digest: "new"},
		{Entry: entries[1], digest: "new", Failures: []string{"expected pass"}}}, Reached{})
	require.Equal(t, []Entry{{Name: "ran", Digest: "new"}, {Name: "failed", Digest: "old"},
		{Name: "idle", Unverified: true}}, entries)
}

func TestMarkStaleMarksOnlyChangedModels(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "M.tla"), []byte("Init == TRUE\n"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "M.cfg"), []byte("INIT Init\n"), 0o644))
	stale := Entry{Name: "stale", Module: "M.tla", Cfg: "M.cfg", Purpose: "p", Tier: Quick, Expect: ExpectPass}
	current := stale
	digest, err := current.Inputs(dir)
	require.NoError(t, err)
	current.Name, current.Digest = "current", digest
	require.NoError(t, WriteModels(filepath.Join(dir, ModelsFile), []Entry{stale, current}))

	names, err := MarkStale(dir)
	require.NoError(t, err)
	require.Equal(t, []string{"stale"}, names)
	entries, err := ReadModels(filepath.Join(dir, ModelsFile))
	require.NoError(t, err)
	stale.Unverified = true
	require.Equal(t, []Entry{stale, current}, entries)
}

func TestUnverifiedModelNeedsItsVerdictButNotItsCounts(t *testing.T) {
	e := Entry{Expect: ExpectPass, Distinct: 5, Unverified: true}
	r := Result{Verdict: Passed, Distinct: 6, Coverage: []ActionCoverage{{Generated: 1}}}
	c := compare(e, 1, r)
	require.Empty(t, c.Failures)
	require.Equal(t, []string{"distinct: pinned 5, found 6"}, c.Notes)
	require.Equal(t, "ok, but its counts are not pinned", c.summary(false))

	e.Expect = ExpectViolates
	require.NotEmpty(t, compare(e, 1, r).Failures)
}

func TestApproximateModelNeedsItsVerdictAndCoverage(t *testing.T) {
	entries := []Entry{{Expect: ExpectPass, Distinct: 5, Approximate: true}}
	r := Result{Verdict: Passed, Distinct: 6, Coverage: []ActionCoverage{{Generated: 1}}}
	c := compare(entries[0], 1, r)
	require.Equal(t, "ok", c.summary(false))
	require.Empty(t, Repin(entries, []Check{c}, Reached{}))
	require.EqualValues(t, 6, entries[0].Distinct)

	r.Coverage[0].Generated = 0
	require.Len(t, compare(entries[0], 1, r).Failures, 1)
	require.Len(t, compare(entries[0], 1, Result{Verdict: InvariantViolated}).Failures, 1)
}
