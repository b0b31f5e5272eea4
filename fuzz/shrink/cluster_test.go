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

// A firstWatcher fails a run at the first step that meets its condition.
type firstWatcher struct {
	condition func(*trace.Event, *model.Node) bool
	first     uint64
}

func (w *firstWatcher) Step(e *trace.Event, n *model.Node, _ predicate.Log) {
	if w.condition(e, n) && w.first == 0 {
		w.first = e.Seq
	}
}

func (w *firstWatcher) End(uint64) (string, uint64) { return "Never", w.first }

// failWhen returns an ExtraCheck for a condition that has no state.
func failWhen(condition func(*trace.Event, *model.Node) bool) predicate.NewWatcher {
	return func(trace.Header) predicate.Watcher { return &firstWatcher{condition: condition} }
}

func knowsOfRemoval(_ *trace.Event, n *model.Node) bool {
	for _, member := range n.Replica.Voters {
		for _, v := range member.Value {
			if v.Disk == 0 && v.From != 0 {
				return true
			}
		}
	}
	return false
}

// failingRemoval returns a run that removes a member, and fails by that.
func failingRemoval(alpha int) runs.Run {
	return runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1, Alpha: alpha,
		Acts:       append(make([]sim.Act, 90), sim.Act{Kind: sim.Remove, Which: 2}),
		ExtraCheck: failWhen(knowsOfRemoval)}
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
	require.Equal(t, longer.String(), m.best.run.String())

	result, err := m.finalResult()
	require.NoError(t, err)
	assert.Equal(t, given.String(), result.Run.String())
	assert.Equal(t, first.Steps, result.Outcome.Steps)
}

// The steps after the failure of an ExtraCheck are never shown, so they must not undo the shrinking.
func TestEarlierFailureOfAWatcherIsKeptDespiteALongerRecovery(t *testing.T) {
	given, earlier := failingRemoval(4), failingRemoval(0)
	earlier.Acts = earlier.Acts[10:]
	first, err := given.Do(nil)
	require.NoError(t, err)
	m := newMinimizer(first, Options{})
	m.adoptIfSmaller(first, earlier, nil)

	result, err := m.finalResult()
	require.NoError(t, err)
	assert.Less(t, result.Outcome.WrongStep().Seq, first.WrongStep().Seq)
	assert.Greater(t, result.Outcome.Steps, first.Steps)
}

// The run of another cluster stands in for a failure only if it shrinks to at most as many steps.
func TestNoResultBeyondMaxSteps(t *testing.T) {
	small, err := Run(failingRemoval(4), Options{Budget: 10_000, MaxSteps: 5})
	require.NoError(t, err)
	assert.Nil(t, small.Outcome)
	assert.Positive(t, small.Spent)
}
