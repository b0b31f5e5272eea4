package refine

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/impl/trace"
)

type predicates = map[string]func([]*model.Node) error

func setPredicates(t *testing.T, p predicates) {
	before := predicate.All
	predicate.All = p
	t.Cleanup(func() { predicate.All = before })
}

func TestPredicateIsReportedAtItsFirstViolation(t *testing.T) {
	someLag := func(nodes []*model.Node) error {
		if slices.ContainsFunc(nodes, func(n *model.Node) bool { return n.Replica.Slot <= 3 }) {
			return nil
		}
		return errors.Join(fmt.Errorf("%d nodes", len(nodes)), errors.New("none lags"))
	}
	setPredicates(t, predicates{"SomeLag": someLag, "SortsLater": someLag})
	h, events := recordTrace(t, 7, 10)
	isAhead := make([]bool, len(h.Nodes))
	first := slices.IndexFunc(events, func(e trace.Event) bool {
		if e.IsStep() {
			isAhead[e.Node-1] = e.State.Replica != nil && e.State.Replica.Slot > 3
		}
		return !slices.Contains(isAhead, false)
	})

	verdict := validate(t, h, events)
	require.NotNil(t, verdict)
	require.Regexp(t, fmt.Sprintf(`^event %d, \w+: SomeLag: 3 nodes; none lags$`, events[first].Seq), verdict.Error())
	require.Contains(t, verdict.Report("trace"), "violates the Go predicate SomeLag\n")
}

func TestTruePredicateSeesEveryStepAndPasses(t *testing.T) {
	calls := 0
	setPredicates(t, predicates{"Always": func([]*model.Node) error { calls++; return nil }})
	h, events := recordTrace(t, 7, 10)
	require.Nil(t, validate(t, h, events))
	require.Equal(t, len(slices.DeleteFunc(events, func(e trace.Event) bool { return !e.IsStep() })), calls)
}

func TestPanicIsBlamedOnThePredicate(t *testing.T) {
	setPredicates(t, predicates{"Panics": func([]*model.Node) error { panic("oops") }})
	h, events := recordTrace(t, 7, 1)
	verdict := validate(t, h, events)
	require.NotNil(t, verdict)
	require.Contains(t, verdict.Error(), "Panics: the predicate panicked: oops")
}

func TestPredicateWithMisleadingNameIsRefused(t *testing.T) {
	_, h := simOptions(t, 7, 1)
	for _, name := range []string{"", "replica", "Few slots", "Agreement"} {
		setPredicates(t, predicates{name: nil})
		_, err := New(h)
		require.ErrorContains(t, err, fmt.Sprintf("predicates.go: the name %q", name))
	}
}

func TestNoPredicateAllocatesNothing(t *testing.T) {
	setPredicates(t, nil)
	v, _ := validatorWithLeader(t)
	require.Zero(t, testing.AllocsPerRun(10, func() { _ = v.checkPredicates() }))
}

// A stepCounter is a Watcher that blames the last step.
type stepCounter struct{ steps, last, events uint64 }

func (c *stepCounter) Step(e *trace.Event, _ *model.Node, _ predicate.Log) {
	c.steps, c.last = c.steps+1, e.Seq
}

func (c *stepCounter) End(events uint64) (string, uint64) {
	c.events = events
	return "Rule", c.last
}

func TestWatcherSeesEachStepAndJudgesAtTheEnd(t *testing.T) {
	h, events := recordTrace(t, 1, 5)
	v, err := New(h)
	require.NoError(t, err)
	c, steps := &stepCounter{}, uint64(0)
	v.Watcher = c
	for i := range events {
		require.Nil(t, v.Step(&events[i]))
		if events[i].IsStep() {
			steps++
		}
	}
	verdict := v.End()
	require.Equal(t, stepCounter{steps, verdict.Seq, uint64(len(events))}, *c)
	require.Equal(t, "Rule", verdict.Conjunct)
}
