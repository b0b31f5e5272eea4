package shrink

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
)

// removalWatcher fails a run at the first step after which a node knows of a removal.
type removalWatcher struct{ first uint64 }

func (w *removalWatcher) Step(e *trace.Event, n *model.Node, _ predicate.Log) {
	for _, member := range n.Replica.Voters {
		for _, v := range member.Value {
			if v.Disk == 0 && v.From != 0 && w.first == 0 {
				w.first = e.Seq
			}
		}
	}
}

func (w *removalWatcher) End(uint64) (string, uint64) { return "NoRemoval", w.first }

// failingRemoval returns a run that removes a member, and fails by that.
func failingRemoval(alpha int) runs.Run {
	return runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1, Alpha: alpha,
		Acts:       append(make([]sim.Act, 90), sim.Act{Kind: sim.Remove, Which: 2}),
		ExtraCheck: func(trace.Header) predicate.Watcher { return new(removalWatcher) }}
}

func TestAlphaOfAMembershipChangeStaysSmall(t *testing.T) {
	small, err := Run(failingRemoval(4), Options{Budget: 100_000})
	require.NoError(t, err)
	assert.Equal(t, 1, small.Run.Alpha)
	assert.Less(t, small.Outcome.Steps, small.First.Steps)
}

// A candidate is cut short after its failure, so only the final run shows how long it is.
func TestResultIsNeverLonger(t *testing.T) {
	given, longer := failingRemoval(4), failingRemoval(0)
	first, err := given.Do(nil)
	require.NoError(t, err)
	m := newMinimizer(first, Options{})
	m.adoptIfSmaller(first, longer, nil)
	require.Equal(t, longer.String(), m.best.String())

	result, err := m.finalResult()
	require.NoError(t, err)
	assert.Equal(t, given.String(), result.Run.String())
	assert.Equal(t, first.Steps, result.Outcome.Steps)
}

// The run of another cluster stands in for a failure only if it shrinks to at most as many steps.
func TestNoResultBeyondMaxSteps(t *testing.T) {
	small, err := Run(failingRemoval(4), Options{Budget: 10_000, MaxSteps: 5})
	require.NoError(t, err)
	assert.Nil(t, small.Outcome)
	assert.Positive(t, small.Spent)
}
