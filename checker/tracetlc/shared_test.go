package tracetlc

// A shared mutant makes the same mistake in the code and in both specifications, so only an
// invariant can find it. Each one in testdata/shared has a scenario of the same name, which ends
// before any harm is done. The header "breaks" names the invariant, and "only-in: Go" says that its
// form in TLA+ is too weak for this scenario.

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario/registers"
	"multipaxos/internal/mutant"
	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/testutil/testenv"
)

func sharedMutants(t *testing.T) []mutant.Mutant {
	mutants, err := mutant.Load(os.DirFS("."), "testdata/shared")
	require.NoError(t, err)
	return mutants
}

// Each invariant of the argument finds a shared mutant, in Go and with TLC.
func TestMutantsSharedWithSpecificationsAreFound(t *testing.T) {
	testenv.Need(t, testenv.Release)
	needsTLC(t)
	mutants := sharedMutants(t)
	isTLA := func(h mutant.Hunk) bool { return path.Ext(h.File) == ".tla" }
	for i := range mutants { // so that one program can hold them all
		mutants[i].Hunks = slices.DeleteFunc(mutants[i].Hunks, isTLA)
	}
	target := mutant.Target{Root: testenv.Root(), Dir: t.TempDir(), Package: "./checker/tracetlc", Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)
	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			pattern := "^TestScenariosOfSharedMutants$/^" + m.ID + "$"
			cmd, err := binary.Command(t.Context(), m.ID, "-test.v", "-test.run", pattern)
			require.NoError(t, err)
			output, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", output)
			require.Contains(t, string(output), "found through "+m.Header["breaks"])
		})
	}
}

// Each scenario passes with the correct protocol. The test above runs this one again with a mutant.
func TestScenariosOfSharedMutants(t *testing.T) {
	refine.Register("registers", func() paxos.Machine { return registers.Registers{} })
	for _, m := range sharedMutants(t) {
		t.Run(m.ID, func(t *testing.T) {
			source := scenarioOf(t, m)
			validator, err := refine.New(source.Header)
			require.NoError(t, err)
			inGo, err := validateInGo(validator, source)
			require.NoError(t, err)
			if os.Getenv(overlay.Switch) != m.ID {
				require.Nil(t, inGo)
				return
			}
			require.NotNil(t, inGo)
			require.Equal(t, m.Header["breaks"], inGo.Conjunct, inGo)
			requireFoundByCompare(t, m, source)
			t.Log("found through", inGo.Conjunct, "at", inGo)
		})
	}
}

// requireFoundByCompare has TLC judge the trace by the mutant's specification.
func requireFoundByCompare(t *testing.T, m mutant.Mutant, source Source) {
	edited, err := m.Apply(testenv.Root())
	require.NoError(t, err)
	o := testOptions
	o.Dir = editedSpec(t, edited)
	verdicts, err := Compare(t.Context(), []Source{source}, o)
	require.NoError(t, err, "the checkers must not disagree")
	require.False(t, verdicts[0].Passed())
	if m.Header["only-in"] == "Go" {
		require.Empty(t, verdicts[0].Conjunct)
		require.Contains(t, verdicts[0].String(), "VIOLATES "+m.Header["breaks"])
	} else {
		require.Equal(t, m.Header["breaks"], verdicts[0].Conjunct, verdicts[0])
	}
}

// If TLC rejects what Go has accepted, the checkers disagree, whatever Go finds afterwards.
func TestOnlyWeakerInvariantsAreHiddenFromTLC(t *testing.T) {
	for _, c := range []struct {
		inGo, inTLC string
		seq         uint64 // of TLC's verdict; Go rejects event 5
		hidden      bool
	}{
		{"ProposalsSafe", "", 0, true},
		{"ProposalsSafe", "Agreement", 6, true},
		{"ProposalsSafe", "ReadsConfirmed", 5, true},
		{"ProposalsSafe", "SessionsNeverFall", 5, true},
		{"ProposalsSafe", "ProposalsSafe", 5, false},
		{"ProposalsSafe", "LeadersPromised", 5, false},
		{"ProposalsSafe", "Agreement", 5, false},
		{"ProposalsSafe", "ReadsConfirmed", 4, false},
		{"SessionsNeverFall", "", 0, false},
		{"Agreement", "", 0, false},
	} {
		inGo := &refine.Verdict{Seq: 5, Conjunct: c.inGo, IsInvariant: true}
		assert.Equal(t, c.hidden, isHiddenFromTLC(inGo, Verdict{Seq: c.seq, Conjunct: c.inTLC}), "%+v", c)
	}
}

// A segment that begins within an election or a read lacks the responses that have already arrived.
func TestLongSegmentMayBeginAtAnyEvent(t *testing.T) {
	testenv.Need(t, testenv.CI)
	needsTLC(t)
	var sources []Source
	for _, m := range sharedMutants(t) {
		if slices.Contains([]string{"first-vote-wins", "ballots-add-up", "read-does-not-wait"}, m.ID) {
			sources = append(sources, scenarioOf(t, m, "settle"))
		}
	}
	require.Len(t, sources, 3)
	o := testOptions
	o.Segment = 1
	verdicts, err := Judge(t.Context(), sources, o)
	require.NoError(t, err)
	for _, v := range verdicts {
		require.True(t, v.Passed(), v)
	}
}

// scenarioOf records the scenario of a mutant, followed by more moves.
func scenarioOf(t *testing.T, m mutant.Mutant, more ...string) Source {
	text, err := os.ReadFile(strings.TrimSuffix(m.Path, ".diff") + ".txt")
	require.NoError(t, err)
	return recordScenario(t, m.ID, append(strings.Split(string(text), "\n"), more...))
}

// A user's property that has a name of Argument.tla is neither refused nor taken for a built-in
// one.
func TestLongNamesOfArgumentStayFree(t *testing.T) {
	testenv.Need(t, testenv.CI)
	needsTLC(t)
	text, err := os.ReadFile(testenv.Path("spec/Invariants.tla"))
	require.NoError(t, err)
	const added = "\nSafeAt(s) == s = {}\nJustified(s) == SafeAt(s)\nProposalsSafe == Justified(Members)"
	edited := strings.Replace(string(text), "\n====", added+"\n====", 1)
	s := recordScenario(t, "bootstrap", []string{defaultCluster, "bootstrap"})
	require.Contains(t, firstRejection(t, editedSpec(t, map[string]string{"Invariants.tla": edited}), []Source{s}),
		"VIOLATES ProposalsSafe")
}
