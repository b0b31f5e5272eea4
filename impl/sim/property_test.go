package sim

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestEachCheckDeclaresItsClass(t *testing.T) {
	files, err := filepath.Glob("[^.]*.go")
	require.NoError(t, err)
	check, found := regexp.MustCompile(`(?:violate|fail[A-Z]\w+|drops)\("(\w+)"|roperty(?::| =) "(\w+)"`), 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range check.FindAllStringSubmatch(string(text), -1) {
			assert.Contains(t, Properties, m[1]+m[2], file)
			found++
		}
	}
	assert.Greater(t, found, 20)
}

func TestOnlyRulesCanBeDropped(t *testing.T) {
	for name, p := range Properties {
		for _, o := range []Options{{HarmOnly: true}, {Dropped: []string{name}}} {
			w := newWorld(o, zero{})
			w.verdict.violate(name, "first")
			w.verdict.violate(name, "second")
			assert.Equal(t, p.Class == Harm, w.verdict.halted, name)
			if p.Class == Rule {
				assert.Nil(t, w.verdict.violation, name)
				assert.Equal(t, []Violation{{Property: name, Detail: "first"}}, w.verdict.rules)
			}
		}
		w := newWorld(Options{Dropped: []string{"Another"}}, zero{})
		w.verdict.violate(name, "first")
		assert.True(t, w.verdict.halted, name)
	}
}

// executeAndDiscard makes a node look as if it had executed slot 1, and discarded its decision.
func executeAndDiscard(w *world, a paxos.NodeID, input string, isAnnounced bool) {
	n, machine := w.nodes[a], w.NewMachine()
	machine.Apply(input)
	n.paxos = &paxos.Node{Replica: &paxos.Replica{Slot: 2, Machine: machine}}
	n.up, n.snapshot, n.executed = true, &paxos.Snapshot{}, 1
	if isAnnounced {
		proposal := paxos.Proposal{ClientID: 1, Seq: 1, Input: input}
		w.ledger.noteAnnouncement(n, paxos.Decision{Slot: 1, Proposal: proposal})
	}
	w.observe(n)
}

func TestDiscardedValuesAreStillCompared(t *testing.T) {
	for isAnnounced, harm := range map[bool]string{true: "Agreement", false: "SameState"} {
		o := options(3, 1, Faults{})
		o.Dropped = []string{"DecisionsOutliveStep"}
		w := newWorld(o, zero{})
		executeAndDiscard(w, 1, "put x 1", isAnnounced)
		executeAndDiscard(w, 2, "put x 1", isAnnounced)
		require.Nil(t, w.verdict.violation)
		require.Len(t, w.verdict.rules, 1)

		executeAndDiscard(w, 3, "put x 2", isAnnounced)
		require.NotNil(t, w.verdict.violation, harm)
		assert.Equal(t, harm, w.verdict.violation.Property)
	}
}

func TestLaggingNodeIsHarmOnlyIfACallWaits(t *testing.T) {
	for waits, want := range map[bool]string{true: "Liveness", false: "AllCatchUp"} {
		w := newWorld(options(1, 1, Faults{}), zero{})
		w.clients.list = []*client{{open: waits, node: w.nodes[1]}}
		w.failUnfinished("Liveness", "in the end")
		assert.Equal(t, want, w.verdict.violation.Property)
	}
}

func TestDroppedCatchUpStillComparesStates(t *testing.T) {
	o := options(3, 1, Faults{})
	o.HarmOnly = true
	w := newWorld(o, zero{})
	executeAndDiscard(w, 1, "put x 1", true)
	executeAndDiscard(w, 2, "put x 1", true)
	w.nodes[2].paxos.Replica.Machine.Apply("put x 1")
	w.failUnfinished("Liveness", "in the end") // N3 is down
	require.NotNil(t, w.verdict.violation)
	assert.Equal(t, "SameState", w.verdict.violation.Property)
}
