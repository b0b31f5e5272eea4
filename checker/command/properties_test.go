package command

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/verify/property"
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
		fmt.Sprintf(`event %d, \w+: VIOLATES Stays\n  counterexample = \[n \|-> \d\]`, first),
		`replica\[\d\]' = \[slot \|-> 2\]`, "Fine holds at each", "not evaluated: Asked after event 7,", "not evaluated: Live",
		`VIOLATES Nested\n  counterexample = \[((n \|-> \d|s \|-> 2|k \|-> 3)(, )?){3}\]`, `counterexample = .*u \|-> 2`,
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
	expect(t, 2, "run --nodes 1 --ops 2 --properties Mine.tla --segment 7", "not evaluated: Asked after event 7,")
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
	settings, err := tlc.ReadConfig("../../spec/TraceStrict.cfg")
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
			putSpec(t, "\n"+name+" ==", "\nOriginal ==", "\n====", "\n"+name+" == "+fmt.Sprintf(form, skipsSlot2)+"\n====")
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
		`holds in these runs: Fine, at \S+ events\n`, "holds in these runs: Past, .*only the beginning of each run")
	m := regexp.MustCompile(`(?s)(event \d+, Start: VIOLATES NoRestart).*check (verify [^\n]*)`).FindStringSubmatch(output)
	require.NotNil(t, m, output)
	assert.Regexp(t, `\nVIOLATED: NoRestart, at event \d+\n$`, expect(t, 1, m[2], m[1]))
}

func TestScenarioRefusesProperties(t *testing.T) {
	t.Chdir(t.TempDir())
	putMine(t, "Never == FALSE")
	putFile(t, "s.txt", "# A scenario.\n\ncluster 3\nbootstrap\n----\n\n")
	expect(t, 2, "verify --properties Mine.tla s.txt", "--properties has no effect on a scenario")
	expect(t, 2, "trace --properties Mine.tla s.txt")
	expect(t, 2, "play --properties Mine.tla s.txt")
}

func TestSurveyKeepsTheEarliestViolation(t *testing.T) {
	s := newSurvey()
	for i, r := range []property.Result{{Error: "e"}, {Violated: true, Seq: 9}, {Violated: true, Seq: 4},
		{Violated: true, Seq: 7}, {}, {Error: "e"}} {
		s.add(runs.Repro{Choices: []int{i}}, tracetlc.Verdict{Added: &property.Results{r}})
	}
	assert.Equal(t, []int{2}, s.findings[""].run.Choices)
}

// conflicts reports whether the first events of a trace have two Promises that disagree on a slot,
// and a vote for another proposal than the one that is decided.
func conflicts(t *testing.T, source tracetlc.Source, events int) (promisesDisagree, voteLoses bool) {
	next, err := source.Open()
	require.NoError(t, err)
	reported, voted := map[paxos.Slot]paxos.Proposal{}, map[paxos.Slot][]paxos.Proposal{}
	for range events {
		e, err := next()
		if err == io.EOF {
			break
		}
		require.NoError(t, err)
		for _, sent := range e.Sent {
			switch m := sent.Message.(type) {
			case paxos.Promise:
				for slot, vote := range m.AcceptedProposals.All() {
					earlier, ok := reported[slot]
					promisesDisagree = promisesDisagree || ok && earlier != vote.Proposal
					reported[slot] = vote.Proposal
				}
			case paxos.Accepted:
				if vote, ok := e.State.Acceptor.Accepted.Get(m.Slot); ok {
					voted[m.Slot] = append(voted[m.Slot], vote.Proposal)
				}
			case paxos.Decision:
				for _, proposal := range voted[m.Slot] {
					voteLoses = voteLoses || proposal != m.Proposal
				}
			}
		}
	}
	return promisesDisagree, voteLoses
}

// The command has time for only about a hundred runs, so the conflicts of Paxos must be common in
// the part of a run where TLC evaluates properties of messages.
func TestShortRunsContestSlotsEarly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var total, disagreements, lostVotes int
	for _, cluster := range batchClusters {
		_, sources, err := recordBatch(cluster, shortRuns, random)
		require.NoError(t, err)
		total += len(sources)
		for _, source := range sources {
			promisesDisagree, voteLoses := conflicts(t, source, shortRuns.history)
			if promisesDisagree {
				disagreements++
			}
			if voteLoses {
				lostVotes++
			}
		}
	}
	t.Logf("of %d runs, %d have Promises that disagree, and %d a vote that loses", total, disagreements, lostVotes)
	assert.Greater(t, disagreements, total/20)
	assert.Greater(t, lostVotes, total/20)
}
