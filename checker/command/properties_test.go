package command

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/properties"
	"multipaxos/checker/command/internal/traces"
	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tracetlc"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/spec"
)

const (
	// skipsSlot2 is false in the middle of a run, and true again at its end.
	skipsSlot2 = `(\A k \in Members : replica[k].slot # 2)`

	// acceptedWasAsked is true, but not of a later segment. Trace.tla also defines Sent.
	acceptedWasAsked = `Sent(t) == {m \in msgs : m.type = t}
Asked == \A m \in Sent("Accepted") : \E a \in Sent("Accept") : a.slot = m.slot`

	slotStays = `Stays == [][\A n \in Members \cap Members' : replica'[n].slot = replica[n].slot]_vars`
)

// recordOutsideCheckout records a run in a new working directory. It returns the first event after
// which a Replica is at slot 2.
func recordOutsideCheckout(t *testing.T) uint64 {
	t.Chdir(t.TempDir())
	t.Setenv(tracetlc.JavaVariable, "") // restores the variable, which the commands set
	expect(t, 0, "run --nodes 3 --clients 1 --ops 4 --faults none --out run")
	r, err := trace.Open("run/trace.ndjson")
	require.NoError(t, err)
	defer r.Close()
	for {
		e, err := r.Next()
		require.NoError(t, err)
		if e.State.Replica != nil && e.State.Replica.Slot == 2 {
			return e.Seq
		}
	}
}

// expect runs a command, checks its exit code, and matches its output with the patterns.
func expect(t *testing.T, want int, line string, patterns ...string) string {
	t.Helper()
	code, stdout, stderr := check(t, strings.Fields(line)...)
	require.Equal(t, want, code, "%s\n%s%s", line, stdout, stderr)
	for _, pattern := range patterns {
		assert.Regexp(t, pattern, stdout+stderr, line)
	}
	return stdout
}

func putMine(t *testing.T, definitions ...string) {
	putFile(t, "Mine.tla", "---- MODULE Mine ----\nEXTENDS MultiPaxos\n"+strings.Join(definitions, "\n")+"\n====\n")
}

// putSpec writes the specification, with replacements in Invariants.tla.
func putSpec(t *testing.T, replacements ...string) {
	require.NoError(t, os.RemoveAll("spec"))
	require.NoError(t, os.CopyFS("spec", spec.Files))
	text, err := spec.Files.ReadFile("Invariants.tla")
	require.NoError(t, err)
	putFile(t, "spec/Invariants.tla", strings.NewReplacer(replacements...).Replace(string(text)))
}

func TestOwnPropertiesOnATrace(t *testing.T) {
	testenv.NeedTLC(t)
	first := recordOutsideCheckout(t)
	putMine(t, "Skips == "+skipsSlot2, slotStays, acceptedWasAsked, "Fine == []TRUE", "Live == <>TRUE",
		`Nested == \A n \in Members : \A s \in {replica[n].slot} : \A k \in {s + 1} : k # 3`,
		`NestedStep == [][\A n \in Members' : \A u \in {replica'[n].slot} : u # 2]_vars`)
	output := expect(t, 1, "trace --properties Mine.tla --segment 7 run/trace.ndjson",
		fmt.Sprintf(`:%d: event %d, \w+: VIOLATES Skips\n`, first+1, first),
		fmt.Sprintf(`event %d, \w+: VIOLATES Stays\n  n = \d\n`, first),
		`\n  replica\[\d\].slot = 1\n  replica'\[\d\].slot = 2\n`, "Fine holds at each", `Asked holds at each of \d\d`,
		"not evaluated: Live", `VIOLATES Nested\n  n = \d, s = 2, k = 3\n`, `VIOLATES NestedStep\n  n = \d, u = 2\n`,
		"built-in properties: all evaluated")
	assert.NotContains(t, output, "built-in properties")
	assert.FileExists(t, "histories/out/Stays.html")
}

func TestLongPropertyWithoutVerdictNeverPasses(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, `Undefined == \A n \in Nodes : replica[n].slot > 0`, acceptedWasAsked)
	expect(t, 2, "verify --properties Mine.tla run", `not evaluated: Undefined, .*Mine.tla:3:`, "Asked holds at each")
	putMine(t, acceptedWasAsked)
	expect(t, 2, "spec --properties Mine.tla cancel", "not evaluated: Asked in the models cancel")
	putMine(t, "Value == Members")
	expect(t, 2, "spec --properties Mine.tla cancel", "not evaluated: Value")
}

func TestBuiltInPropertyOfStepsKeepsItsForm(t *testing.T) {
	recordOutsideCheckout(t)
	for _, conjunct := range []string{"crashes >= 0", "[][TRUE]_vars"} {
		putSpec(t, "\nMembersStay ==", "\nMembersStay == "+conjunct+` /\`)
		expect(t, 2, "trace --tlc run/trace.ndjson", "Invariants.tla: MembersStay must have the form")
	}
}

func TestLongAddedPropertiesInModels(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	t.Chdir(t.TempDir())
	putMine(t, slotStays)
	expect(t, 1, "spec --properties Mine.tla cancel", "Stays is VIOLATED in the models cancel", "saved as")
	putSpec(t, "\n====", "\nTestSkips == "+skipsSlot2+"\n====")
	expect(t, 1, "spec one-node", "invariant violated: TestSkips")
}

func TestCheckersInGoNameAddedProperties(t *testing.T) {
	recordOutsideCheckout(t)
	putSpec(t, "\n====", "\nTestSkips == "+skipsSlot2+"\n====")
	putFile(t, "s.txt", scheduleWith(""))
	for _, line := range []string{"trace run", "verify run", "verify s.txt", "replay s.txt", "run --ops 1",
		"search --runs 1", "soak --seeds 1"} {
		expect(t, 0, line, "not evaluated: TestSkips")
	}
}

func TestLongStrengthenedInvariantsReachTraces(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	settings, err := tlc.ReadConfig(testenv.Path("spec/TraceStrict.cfg"))
	require.NoError(t, err)
	first := recordOutsideCheckout(t)
	forms := map[string]string{"INVARIANTS": `Original /\ %s`, "PROPERTIES": `[][Original!1 /\ %s']_vars`}
	for _, s := range settings {
		name, form := s.Text, forms[s.Keyword]
		inSample := name == "Agreement" || name == "MembersStay"
		if form == "" || name == "StepsAreNamed" || !inSample && !testenv.AtLeast(testenv.Release) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			putSpec(t, "\n"+name+" ==", "\nOriginal ==", "\n====",
				"\n"+name+" == "+fmt.Sprintf(form, skipsSlot2)+"\n====")
			expect(t, 1, "trace --tlc run/trace.ndjson", fmt.Sprintf("TLC: event %d: %s ", first, name))
		})
	}
}

func TestLongTraceSaysWhereInvariantsAreEvaluated(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	first := recordOutsideCheckout(t)
	expect(t, 0, "run --nodes 3 --clients 1 --ops 100 --faults none --out run")
	putSpec(t, "\nExecutedAtOnce ==", "\nExecutedAtOnce == "+skipsSlot2+` /\`)
	expect(t, 1, "trace --tlc run/trace.ndjson", "only once in", fmt.Sprintf("TLC: event %d: ExecutedAtOnce", first))
}

func TestLongPropertiesSavesARunThatReplays(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, "NoRestart == crashes = 0", "Fine == TRUE", "Past == crashes >= 0")
	output := expect(t, 1, "properties --limit 1ms Mine.tla", "VIOLATED: NoRestart",
		`holds in these runs: Fine, at \S+ events\n`, `holds in these runs: Past, at \S+ events\n`)
	report := regexp.MustCompile(`(?s)(event \d+, Start: VIOLATES NoRestart).*check (verify [^\n]*)`)
	m := report.FindStringSubmatch(output)
	require.NotNil(t, m, output)
	assert.Regexp(t, `\nVIOLATED: NoRestart, at event \d+\n$`, expect(t, 1, m[2], m[1]))
}

// The first property cannot be evaluated even once, and the second only at the beginning of a run.
func TestLongSlowPropertyDoesNotStopTheSearch(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	const endless = `\A a, b, c \in 1 .. 100000 : a + b + c > crashes`
	putMine(t, "Endless == "+endless)
	expect(t, 2, "properties --limit 1ms Mine.tla",
		`not evaluated: Endless, because it is too slow; it holds at only 0 of`)
	putMine(t, `Later == Cardinality(msgs) < 150 \/ `+endless, "Quiet == Cardinality(msgs) < 200")
	expect(t, 1, "properties --limit 1ms Mine.tla", "VIOLATED: Quiet",
		`holds in these runs: Later, at \S+ events; `+
			`it is too slow for the other \S+, including the end of \d+ of the runs`)
}

func TestPropertyThatSkipsNearlyEveryEventHasNoVerdict(t *testing.T) {
	for _, c := range []struct {
		events, skipped int
		line            string
		unevaluated     error
	}{
		{0, 0, "not evaluated: P, because the search ended too early", traces.ErrUnevaluated},
		{9, 991, "not evaluated: P, because it is too slow; it holds at only 9 of 1,000 events", traces.ErrUnevaluated},
		{10, 990, "holds in these runs: P, at 10 events", nil},
	} {
		summary, _, unevaluated := properties.Summarize(property.Results{{Name: "P", Events: c.events,
			Skipped: c.skipped}}, "")
		assert.Contains(t, summary, c.line)
		assert.Equal(t, c.unevaluated, unevaluated, c.line)
	}
}

// The edit is false only after the events that every search replays.
func TestLongSearchNoticesAnEditedInvariant(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, "Fine == TRUE")
	putSpec(t, "\nAgreement ==", `
Agreement == (\A k \in Members : replica[k].slot < 9) /\`)
	expect(t, 1, "properties --limit 1ms Mine.tla", "VIOLATES Agreement")
}

func TestLongRecordedRunNamesAnEditAsNotEvaluated(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, "Fine == TRUE")
	putSpec(t, "\nAgreement ==", "\nAgreement == "+skipsSlot2+` /\`)
	expect(t, 0, "properties Mine.tla run", "not evaluated: your edits")
}

// The violation comes too late for a replay from the first event.
func TestLongPropertiesOfThePastCoverARecordedRun(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	expect(t, 0, "run --nodes 3 --clients 2 --ops 40 --faults none --out run")
	const late = `Late == Cardinality(answers) < 35 \/ \A m \in msgs : m.type # "Join"`
	const slow = `Slow == \A a, b \in msgs : a.from + b.from > 0`
	putMine(t, late, slow, "Fine == crashes = 0")
	output := expect(t, 1, "properties Mine.tla run", `VIOLATES Late\n  m = \[.*"Join"`,
		`in this run: Fine, at \d+ events\n`,
		`run: Slow holds at \d+ of \d+ events, including the last; not evaluated at the others`,
		"to repeat the check: .* properties Mine.tla run\n")
	verdict := regexp.MustCompile(`VIOLATED: Late, at event \d{3}\n`).FindString(output)
	require.NotEmpty(t, verdict, output)
	putMine(t, late)
	expect(t, 1, "trace --properties Mine.tla --segment 100 run/trace.ndjson", verdict)
	putMine(t, slow)
	expect(t, 2, "trace --properties Mine.tla --segment 50 run/trace.ndjson", `Slow holds at \d+ of \d+ events`)
	expect(t, 2, "properties Mine.tla run", `Slow holds at \d+ of \d+ events`)
	expect(t, 0, "run --nodes 3 --clients 2 --ops 8 --faults none --out short")
	expect(t, 0, "properties Mine.tla short", `holds in this run: Slow, at \d+ events\n`)
}

func TestLongPropertiesOnAScenario(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, "NoRestart == crashes = 0", `Late == crashes = 0 \/ scout[1].ballotNum.n > 0`)
	putFile(t, "s.txt", "# A restart.\n\ncluster 3\nbootstrap\ncrash N2\nstart N2\nleave all\n----\n\n")
	expect(t, 1, "properties Mine.tla s.txt", `Start: VIOLATES NoRestart\n  crashes = 1 `,
		`not evaluated: Late, .*Mine.tla:4`)
	page, err := os.ReadFile("histories/out/properties/NoRestart/NoRestart.html")
	require.NoError(t, err)
	assert.True(t, strings.Contains(string(page), "NoRestart == crashes = 0"), "the page shows the formula")
	expect(t, 2, "properties Mine.tla Mine.tla")
}

func TestPropertiesSavesARunThatFailsABuiltInCheck(t *testing.T) {
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, "Fine == TRUE")
	predicate.All["TestNever"] = func([]*model.Node) error { return errors.New("never") }
	defer delete(predicate.All, "TestNever")
	expect(t, 1, "properties --limit 1ms --out saved Mine.tla", "not evaluated: the added properties", "TestNever",
		"as a scenario: .* replay --out saved/Refinement/run saved/Refinement/run.txt\n")
	expect(t, 1, "replay saved/Refinement/run.txt", "TestNever")
}

func TestLongAnotherJarOnlyReplays(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	toolbox, err := tlc.Find(t.Context(), os.Stderr)
	require.NoError(t, err)
	require.NoError(t, os.Symlink(toolbox.Jar, "other.jar"))
	t.Setenv(tlc.JarVariable, "other.jar")
	putMine(t, `NoRestart == \A n \in {1} : crashes < n`, "Fine == TRUE")
	expect(t, 1, "properties --limit 1ms Mine.tla", "the search is much slower", `counterexample = \[n \|-> 1\]`,
		"VIOLATED: NoRestart", "holds in these runs: Fine, .*only the beginning of each run")
	assert.FileExists(t, "histories/out/properties/NoRestart/run.txt")
	putMine(t, acceptedWasAsked)
	expect(t, 2, "trace --properties Mine.tla --segment 7 run/trace.ndjson", "not evaluated: Asked after event 7,")
}
