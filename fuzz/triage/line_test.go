package triage

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/paxos"
)

// The search for a line meets the wrong responses of any bug in the code. Such a run becomes the
// report, so the user would lose the failure of their own predicate.
func TestWrongResponseDoesNotReplaceAPredicate(t *testing.T) {
	for _, isPredicate := range []bool{false, true} {
		var o runs.Outcome
		o.Roles = faultyroles.Plants["forgetful"]
		o.Failures = []runs.Failure{runs.StepFailure(&refine.Verdict{IsPredicate: isPredicate})}
		lines := Failure{Outcome: &o}.newLineSearch(t.Context())
		require.NoError(t, lines.Continue(shrink.Options{Budget: 200_000}))
		assert.Equal(t, isPredicate, lines.Harm == nil)
	}
}

// No line gives this bug a wrong response, so the search for one uses up its budget.
func TestLongSearchForALineFollowsTheFirstShrunkRun(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	roles := withRequester(func(q *paxos.Requester, out *paxos.Out) {
		q.Fire(out, paxos.Retransmit)
		q.SendInvoke(out) // a second Propose does no harm
	})
	f := failing(t, runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1, Roles: roles})
	f.HarmBudget = 0
	f.lines = f.newLineSearch(ctx) // WantsLine would refuse the test's roles

	const shortSearch = quickLineBudget + 100_000
	f.NewBar = func(string, int) Bar {
		return barFunc(func() {
			if f.lines.Spent > shortSearch {
				interrupt()
			}
		})
	}
	var soFar *savedrun.File
	_, err := f.investigate(ctx, func(file *savedrun.File, _ string) error {
		soFar = file
		return nil
	})
	require.NotNil(t, soFar, "no shrunk run after %d units", f.lines.Spent)
	assert.Contains(t, soFar.Line, "f.Add")
	assert.ErrorIs(t, err, context.Canceled)
	assert.Greater(t, f.lines.Spent, shortSearch, "the search goes on afterwards")
}

func TestQuickWrongResponseOfALineIsTheOnlyReport(t *testing.T) {
	f := wrongStep(t)
	f.HarmBudget = 2_000_000
	f.lines = f.newLineSearch(t.Context())
	file, err := f.investigate(t.Context(), func(_ *savedrun.File, wanted string) error { return errors.New(wanted) })
	require.NoError(t, err)
	assert.True(t, showsWrongResponse(file))
	assert.Contains(t, file.Line, "wrong response")
}

// The first stage has a short run with a wrong response, so only the line is still wanted.
func TestSearchGoesOnForAMissingLine(t *testing.T) {
	f := wrongStep(t)
	f.Outcome.WrongStep().Field = "replica.reading" // no line fails there
	f.HarmBudget = 600_000
	f.lines = f.newLineSearch(t.Context())
	_, err := f.investigate(t.Context(), func(_ *savedrun.File, wanted string) error { return errors.New(wanted) })
	assert.EqualError(t, err, "a short schedule")
}

// A barFunc is a Bar that is called at each progress.
type barFunc func()

func (b barFunc) Set(int) { b() }
func (barFunc) End()      {}
