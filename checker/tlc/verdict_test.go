package tlc

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/coverage"
	"multipaxos/checker/tlc/tlavalue"
)

func framed(code, severity int, text string) string {
	return fmt.Sprintf("@!@!@STARTMSG %d:%d @!@!@\n%s\n@!@!@ENDMSG %[1]d @!@!@\n", code, severity, text)
}

// The messages of a pass. The codes are TLC's, and not this package's constants.
var (
	saysNoError  = framed(2193, 0, "Model checking completed. No error has been found.")
	saysCounts   = framed(2199, 0, "7 states generated, 6 distinct states found, 0 states left on queue.")
	saysFinished = framed(2186, 0, "Finished")
	saysPass     = saysNoError + saysCounts + saysFinished
)

// fakeJava returns a model whose Java prints the output, and then runs a shell command. It is also
// the Java that Find finds.
func fakeJava(t *testing.T, output, then string) Model {
	dir := t.TempDir()
	java := filepath.Join(dir, "java")
	script := "#!/bin/sh\n[ $1 = -version ] && echo 'version \"25\"' && exit\nprintf %s '" + output + "'\n" + then
	require.NoError(t, os.WriteFile(java, []byte(script), 0o755))
	t.Setenv("PATH", dir)
	t.Setenv(JarVariable, java)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "M.tla"), []byte("---- MODULE M ----\n====\n"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "M.cfg"), []byte("INIT Init\nNEXT Next\n"), 0o644))
	return Model{Module: filepath.Join(dir, "M.tla"), Config: filepath.Join(dir, "M.cfg"),
		Toolbox: &Toolbox{Java: java, Jar: java}}
}

// A real failure shows in several ways at once, so recordings cannot tell whether each is noticed.
func TestOneSignOfTroublePreventsAPass(t *testing.T) {
	r, err := Run(t.Context(), fakeJava(t, saysPass, ""))
	require.NoError(t, err)
	require.Equal(t, Passed, r.Verdict)

	fails := func(output, then string) {
		r, err := Run(t.Context(), fakeJava(t, output, then))
		require.Error(t, err, output+then)
		require.Equal(t, NoVerdict, r.Verdict, output+then)
	}
	fails(saysPass, "exit 1")
	fails(saysPass, "echo OutOfMemoryError >&2")
	fails(saysCounts+saysFinished, "")
	fails(saysNoError+saysFinished, "")
	fails(saysNoError+saysCounts, "")
	fails(saysNoError+framed(2200, 0, "Progress(1) at noon: 0 states left on queue.")+saysFinished, "")
	fails(framed(2110, 1, "Invariant I is violated.")+framed(9999, 1, "error")+saysFinished, "exit 12")
	for _, trouble := range []string{
		framed(2199, 0, "7 states generated, 6 distinct states found, 1 states left on queue."),
		framed(9999, 1, "an error"), framed(9999, 2, "a bug of TLC"), framed(2217, 4, "no state"),
		framed(5001, 0, "configuration"), framed(5006, 0, "configuration"),
		"@!@!@STARTMSG x\n", "@!@!@ENDMSG 1 @!@!@\n",
	} {
		fails(saysPass+trouble, "")
	}
	for _, violation := range []int{2104, 2107, 2108, 2110, 2112, 2114, 2116} {
		fails(framed(violation, 1, "violated")+saysPass, "")
	}
}

func TestRunThatCannotBeginHasNoVerdict(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	require.Error(t, Model{}.cutOff(canceled, &parser{finished: true}, nil, nil, ""))
	for i, spoil := range []func(m *Model){
		func(m *Model) { m.Module += "x" },
		func(m *Model) { m.Toolbox.Java += "x" },
		func(m *Model) { m.DumpFile, m.DotFile = "a", "b" },
		func(m *Model) { require.NoError(t, os.WriteFile(m.Config, []byte("CHECK_DEADLOCK TRUE\n"), 0o644)) },
		func(m *Model) { m.MaxWall = time.Nanosecond },
		func(m *Model) { m.configText, m.Config = "cannot be written", "." },
	} {
		m := fakeJava(t, saysPass, "")
		spoil(&m)
		_, err := Run(t.Context(), m)
		require.Error(t, err, i)
	}
}

func TestOptionsThatFindViolationsReachTLC(t *testing.T) {
	m := fakeJava(t, saysPass, `printf '%s\n' "$@"; test -f M.tla`)
	m.Workers = 4
	require.NoError(t, os.WriteFile(m.Config, []byte("PROPERTY Live\n"), 0o644))
	for _, m.Deadlock = range []bool{false, true} {
		var args []string
		m.Output = func(line string) { args = append(args, line) }
		_, err := Run(t.Context(), m)
		require.NoError(t, err)
		require.Equal(t, m.Deadlock, !slices.Contains(args, "-deadlock"))
		require.Equal(t, "1", args[slices.Index(args, "-workers")+1])
		require.Equal(t, m.Config, args[slices.Index(args, "-config")+1])
	}
}

func TestConfigTextReachesTLC(t *testing.T) {
	m := fakeJava(t, saysPass, `while [ $1 != -config ]; do shift; done; read -r line <"$2"; echo "$line"`)
	var read string
	m.configText, m.Output = "INVARIANT I", func(line string) { read = line }
	_, err := Run(t.Context(), m)
	require.NoError(t, err)
	require.Equal(t, m.configText, read)

	m, err = Entry{Library: "library"}.model("/spec", 1)
	require.NoError(t, err)
	require.Equal(t, []string{"TLA-Library=/spec/library"}, m.Defines)
}

func saysFired(action string, line, times int) string {
	return framed(2772, 0, fmt.Sprintf("<%s line %d, col 1 to line 9, col 4 of module M>: 0:%d", action, line, times))
}

func TestEachDepartureFromAPinFailsTheModel(t *testing.T) {
	good := saysPass + saysFired("Step", 1, 5)
	var repin bool
	outcome := func(output, then string, edit func(*Entry)) Outcome {
		e := Entry{Name: "m", Module: "M.tla", Cfg: "M.cfg", Purpose: "p", Tier: Quick, Expect: ExpectPass,
			Distinct: 6, Generated: 7}
		edit(&e)
		dir := filepath.Dir(fakeJava(t, output, then).Module)
		require.NoError(t, WriteModels(filepath.Join(dir, ModelsFile), []Entry{e}))
		var table strings.Builder
		o, err := CheckSpec(t.Context(), &table, Options{Dir: dir, Names: []string{"m"}, Repin: repin})
		require.Equal(t, o == BadInput, err != nil, err)
		require.Equal(t, o == Violation, strings.Contains(table.String(), " FAIL\n"), table.String())
		require.Equal(t, o == Violation, strings.Contains(table.String(), "1 models, 1 failed"))
		require.Equal(t, o == Violation, strings.Contains(table.String(), "FAILED m: "))
		if pinned, err := ReadModels(filepath.Join(dir, ModelsFile)); assert.NoError(t, err) {
			require.Equal(t, repin && o == OK, pinned[0].Digest != "")
		}
		return o
	}
	same := func(*Entry) {}
	require.Equal(t, OK, outcome(good+framed(9999, 3, "a harmless warning"), "", same))
	assert.Equal(t, BadInput, outcome(good, "exit 1", same))
	assert.Equal(t, BadInput, outcome(good, "", func(e *Entry) { e.Name = "other" }))
	assert.Equal(t, BadInput, outcome(good, "", func(e *Entry) { e.Cfg = "none.cfg" }))
	assert.Equal(t, Violation, outcome(good, "", func(e *Entry) { e.Distinct++ }))
	assert.Equal(t, Violation, outcome(good, "", func(e *Entry) { e.Generated++ }))
	assert.NotEmpty(t, pinFailures(Entry{Depth: 1}, 1, Result{}))

	repin = true // That accepts other counts, and nothing else.
	assert.Equal(t, OK, outcome(good, "", func(e *Entry) { e.Distinct++ }))
	assert.Equal(t, Violation, outcome(good+framed(2279, 3, "symmetry")+framed(9999, 3, "harmless"), "", same))
	assert.Equal(t, Violation, outcome(good+saysFired("Step", 2, 0), "", func(e *Entry) { e.Distinct++ }))
	assert.Equal(t, Violation, outcome(good+saysFired("Idle", 1, 0), "", func(e *Entry) { e.Cover = []string{"Idle"} }))
	assert.Equal(t, Violation, outcome(good+saysFired("Idle", 1, 0), "", same))
	assert.Equal(t, Violation, outcome(good+framed(2201, 0, "later")+saysFired("Step", 1, 0), "", same))
	violated := good + framed(2110, 1, "Invariant I is violated.")
	assert.Equal(t, Violation, outcome(violated, "exit 12", func(e *Entry) { e.Approximate = true }))
}

func TestOnlyTheExpectedVerdictVerifiesAModel(t *testing.T) {
	passes, violates := Entry{Unverified: true}, Entry{Unverified: true, Expect: ExpectViolates}
	r, failures := Result{Distinct: 2, Trace: make([]tlavalue.State, 3)}, []string{"any"}
	for i, test := range []struct {
		check Check
		want  Entry
	}{
		{Check{Entry: passes, Failures: failures}, passes},
		{Check{Entry: passes}, Entry{Digest: "new"}},
		{Check{Entry: passes, Failures: failures, Moved: true}, Entry{Digest: "new", Distinct: 2}},
		{Check{Entry: violates, Moved: true}, Entry{Digest: "new", Expect: ExpectViolates, Trace: 3}},
	} {
		entries := []Entry{test.check.Entry}
		test.check.Result, test.check.digest = r, "new"
		Repin(entries, []Check{test.check}, Reached{})
		assert.Equal(t, test.want, entries[0], i)
	}
}

func TestNoSelectedModelIsLeftOut(t *testing.T) {
	entries := []Entry{{Name: "a", Tier: Quick}, {Name: "b", Tier: Quick, Deep: true}, {Name: "c", Tier: Full},
		{Name: "d", Tier: Quick}}
	for want, from := range map[string][]Entry{"a d": entries, "a": entries[:1], "": entries[1:3]} {
		selected, err := Select(from, Smoke, nil)
		require.Equal(t, want, strings.Join(entryNames(selected), " "))
		require.Equal(t, want == "", err != nil)
	}
}

func TestVerdictOfATierNeedsItsBranchesAndTLC(t *testing.T) {
	var dir string
	for listed, want := range map[string]Outcome{"": OK, "Gone: IF x - a reason": Violation, "malformed": BadInput} {
		dir = filepath.Dir(fakeJava(t, saysPass+saysFired("Step", 1, 5), "").Module)
		require.NoError(t, WriteModels(filepath.Join(dir, ModelsFile),
			[]Entry{{Name: "m", Module: "M.tla", Cfg: "M.cfg",
				Purpose: "p", Tier: Quick, Expect: ExpectPass, Distinct: 6, Generated: 7, Unverified: true},
				{Name: "stale", Module: "M.tla", Cfg: "M.cfg", Purpose: "p", Tier: Full, Expect: ExpectPass,
					Unverified: true}}))
		require.NoError(t, os.WriteFile(filepath.Join(dir, coverage.UnreachedFile), []byte(listed), 0o644))
		var table strings.Builder
		outcome, err := CheckSpec(t.Context(), &table, Options{Dir: dir})
		require.Equal(t, want, outcome, err)
		require.Equal(t, want == Violation, strings.Contains(table.String(), " FAIL\n"))
		require.Equal(t, want != BadInput, strings.Contains(table.String(), "unverified: stale"))
	}

	t.Setenv(JarVariable, "none.jar")
	for workers := range 2 {
		outcome, err := CheckSpec(t.Context(), io.Discard, Options{Dir: dir, Distributed: workers})
		require.ErrorAs(t, err, new(*jarError))
		require.Equal(t, BadInput, outcome)
	}
}

func TestVerdictNeedsInputsThatAreUnderstood(t *testing.T) {
	m := fakeJava(t, saysPass, "")
	require.NoError(t, os.WriteFile(m.Module, []byte("---- MODULE M ----\nHasReadQuorum == 1\n====\n"), 0o644))
	require.NoError(t, os.WriteFile(m.Config, []byte("CONSTANTS Decide <- Any"), 0o644))
	for cfg, want := range map[string]string{"M.cfg": "Decide does not define the quorums", ".": "directory"} {
		_, err := CheckModels(t.Context(), filepath.Dir(m.Module), []Entry{{Module: "M.tla", Cfg: cfg}}, 1, Reporter{})
		require.ErrorContains(t, err, want)
	}
}

// A model that was skipped in silence would seem to have passed.
func TestDistributedRunNamesWhatItSkips(t *testing.T) {
	dir := filepath.Dir(fakeJava(t, saysPass, "echo work completed at:").Module)
	entries := []Entry{
		{Name: "safe", Module: "M.tla", Cfg: "M.cfg", Expect: ExpectPass, Distinct: 6},
		{Name: "flawed", Module: "M.tla", Cfg: "M.cfg", Expect: ExpectViolates},
	}
	var table strings.Builder
	_, err := checkDistributed(t.Context(), &table, Options{Dir: dir, Distributed: 1}, entries)
	require.NoError(t, err)
	require.Regexp(t, "skipped, .*: flawed\n", table.String())
}

// Workers do not report what they evaluate, so only the count of states shows a lost decision.
func TestDistributedRunDoesNotVouchForDecision(t *testing.T) {
	dir := filepath.Dir(fakeJava(t, saysPass, "echo work completed at:").Module)
	for pinned, want := range map[int64]Outcome{12: OK, 13: Violation} { // The run finds 6 states.
		e := Entry{Name: "m", Module: "M.tla", Cfg: "M.cfg", Expect: ExpectPass, Approximate: true, Decides: true,
			Distinct: pinned}
		var table strings.Builder
		outcome, err := checkDistributed(t.Context(), &table, Options{Dir: dir, Distributed: 1}, []Entry{e})
		require.NoError(t, err)
		require.Equal(t, want, outcome, table.String())
		require.Contains(t, table.String(), "not checked that a slot is decided")
		require.Equal(t, want == Violation, strings.Contains(table.String(), "--repin m"), table.String())
	}
}
