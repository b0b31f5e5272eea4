package tlc

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/testutil/testenv"
)

func cpuBlanked(s string) string {
	s = regexp.MustCompile(` +\d+\.\d  `).ReplaceAllString(s, "      0.0  ")
	return regexp.MustCompile(`\d+\.\d CPU s`).ReplaceAllString(s, "0.0 CPU s")
}

// inOrder sorts the rows of a table, which are printed as models finish. Indented lines stay with
// their row.
func inOrder(s string) string {
	models := regexp.MustCompile(`\n([^ ])`).ReplaceAllString(s, "\x00$1")
	list := strings.Split(strings.TrimSuffix(models, "\n"), "\x00")
	slices.Sort(list[1 : len(list)-1])
	return strings.Join(list, "\n") + "\n"
}

func TestCheckSpecPasses(t *testing.T) {
	testenv.NeedTLC(t)
	var out bytes.Buffer
	outcome, err := CheckSpec(t.Context(), &out, Options{Dir: specs, Tier: Full})
	require.NoError(t, err)
	require.Equal(t, OK, outcome, out.String())
	golden(t, "testdata/check.golden", inOrder(cpuBlanked(out.String())))
}

// TestLongCheckSpecFails shows that each kind of change is noticed.
func TestLongCheckSpecFails(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(specs)))
	path := filepath.Join(dir, ModelsFile)
	require.NoError(t, WriteModels(path, []Entry{
		{Name: "never-three", Module: "Counter.tla", Cfg: "NeverThree.cfg", Purpose: "fails",
			Tier: Quick, Expect: ExpectPass},
		{Name: "uncovered", Module: "Stop.tla", Cfg: "Stop.cfg", Purpose: "Skip never fires",
			Tier: Quick, Expect: ExpectPass},
		{Name: "changed", Module: "Counter.tla", Cfg: "Counter.cfg", Purpose: "other counts", Tier: Quick,
			Expect: ExpectPass, Distinct: 5, Generated: 7, Depth: 6},
	}))
	var out bytes.Buffer
	outcome, err := CheckSpec(t.Context(), &out, Options{Dir: dir})
	require.NoError(t, err)
	require.Equal(t, Violation, outcome)
	golden(t, "testdata/fails.golden", inOrder(cpuBlanked(out.String())))

	out.Reset()
	outcome, err = CheckSpec(t.Context(), &out, Options{Dir: dir, Repin: true, Names: []string{"changed"}})
	require.NoError(t, err)
	require.Equal(t, OK, outcome)
	require.Contains(t, out.String(), "pinned again: changed")
	entries, err := ReadModels(path)
	require.NoError(t, err)
	require.EqualValues(t, 6, entries[2].Distinct)
	require.Zero(t, entries[1].Distinct)
}

func TestSelectTier(t *testing.T) {
	entries := []Entry{{Name: "a", Tier: Quick, Deep: true}, {Name: "b", Tier: Flaws}, {Name: "c", Tier: Full},
		{Name: "d", Tier: Quick}}
	for tier, want := range map[string][]string{Smoke: {"d"}, Quick: {"a", "d"}, Flaws: {"b"},
		Full: {"a", "b", "c", "d"}} {
		selected, err := Select(entries, tier, nil)
		require.NoError(t, err)
		require.Equal(t, want, entryNames(selected))
	}
}

// A liveness model is slow despite its few states.
func TestModelsAreOrderedByCost(t *testing.T) {
	live, usual, fresh := Entry{Seconds: 30, Generated: 9}, Entry{Seconds: 2, Generated: 900}, Entry{Trace: 4}
	require.Equal(t, []int{2, 1, 0}, smallestFirst([]Entry{live, usual, fresh}))
}

func TestCheckSpecBadInput(t *testing.T) {
	for _, c := range []struct {
		o    Options
		want string
	}{
		{Options{Dir: specs, Names: []string{"nope"}},
			`no model "nope"; there are: counter, never-three, deadlock, stays-away, refinement`},
		{Options{Dir: specs, Tier: "slow"}, `unknown tier "slow": valid tiers are smoke, quick, flaws, full`},
		{Options{Dir: t.TempDir()}, "models.json: cannot read: no such file or directory"},
		{Options{Dir: specs, Names: []string{"deadlock"}, Distributed: 2},
			"cannot check deadlock: TLC's distributed mode supports neither"},
	} {
		outcome, err := CheckSpec(t.Context(), io.Discard, c.o)
		require.Equal(t, BadInput, outcome)
		require.ErrorContains(t, err, c.want)
	}
}

func TestCompareWithPin(t *testing.T) {
	pass := Entry{Expect: ExpectPass, Distinct: 1, Generated: 1, Depth: 9}
	violates := Entry{Expect: ExpectViolates, Property: "P", Trace: 1, Cfg: "P.cfg"}
	fired := []ActionCoverage{{Action: "A", Generated: 1}}
	found := Result{Verdict: Passed, Distinct: 1, Generated: 1, Depth: 3, Coverage: fired}
	trace := make([]tlavalue.State, 1)
	for _, c := range []struct {
		name  string
		entry Entry
		r     Result
		want  string
	}{
		{"depth is not compared with two workers", pass, found, ""},
		{"no action", pass, Result{Verdict: Passed, Distinct: 1, Generated: 1}, "TLC reported no action"},
		{"unknown action", withCover(pass, "B"), found, "cover: TLC reported no action B, only A: "},
		{"known action", withCover(pass, "A"), found, ""},
		{"found none", violates, found, "expected a violation of P, found none"},
		{"found", violates, Result{Verdict: InvariantViolated, Property: "P", Trace: trace}, ""},
		{"found other", violates, Result{Verdict: InvariantViolated, Property: "Q", Trace: trace},
			"found invariant violated: Q"},
		{"found nameless", violates, Result{Verdict: PropertyViolated, Trace: trace},
			"list only one PROPERTY in P.cfg"},
		{"longer trace", violates, Result{Verdict: InvariantViolated, Property: "P"}, "trace: pinned 1, found 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := compare(c.entry, 2, c.r).Failures
			if c.want == "" {
				require.Empty(t, got)
				return
			}
			require.Len(t, got, 1)
			require.Contains(t, got[0], c.want)
		})
	}
}

func withCover(e Entry, actions ...string) Entry {
	e.Cover = actions
	return e
}

func TestRepinNeverAcceptsAFailure(t *testing.T) {
	entries := []Entry{{Name: "m", Expect: ExpectPass, Distinct: 1}}
	failed := Check{Entry: entries[0], Result: Result{Distinct: 2}, Failures: []string{"action A never fired"}}
	require.Empty(t, Repin(entries, []Check{failed}, Reached{}))
	require.EqualValues(t, 1, entries[0].Distinct)
}

// A warning can invalidate TLC's verdict, for example one about symmetry with liveness.
func TestWarningsAreShown(t *testing.T) {
	var b strings.Builder
	newTable(&b, nil, Options{}).done(t.Context(),
		Check{Result: Result{Warnings: []string{"Declaring symmetry is dangerous."}}})
	require.Contains(t, b.String(), "TLC warns: Declaring symmetry is dangerous.\n")

	for code, doubtful := range map[int]bool{
		codeLivenessSymmetry: true, codeLivenessConstraints: true, codeSubscriptUnknown: true,
		codeSubscriptIncomplete: true,
		2300:                    false, // a symmetry set of one element
	} {
		p := parser{result: Result{Verdict: Passed}}
		p.handle(message{code: code, severity: severityWarning, text: "beware"})
		require.Equal(t, []string{"beware"}, p.result.Warnings)
		require.Equal(t, doubtful, verdictFailures(Entry{Expect: ExpectPass}, p.result) != nil, code)
	}
}

func TestViolationOfLivenessUnderSymmetryHasNoVerdict(t *testing.T) {
	for _, test := range []struct {
		warning, violation int
		want               Verdict
	}{
		{codeLivenessSymmetry, codeTemporalViolated, NoVerdict},
		{codeLivenessSymmetry, codeInvariantViolated, InvariantViolated},
		{codeLivenessSymmetry, codeActionPropertyInvalid, PropertyViolated},
		{codeLivenessConstraints, codeTemporalViolated, PropertyViolated},
	} {
		var p parser
		p.handle(message{code: test.warning, severity: severityWarning})
		p.handle(message{code: test.violation, severity: severityError})
		result, err := p.verdict(Model{}, 13)
		require.Equal(t, test.want, result.Verdict, test)
		require.Equal(t, test.want == NoVerdict, err != nil, "%v: %v", test, err)
	}
}
