package shrink

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/explore"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/testkit"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// amnesiac returns an Acceptor that loses its vote in slot 2 on a restart, if slot 1 is in a
// checkpoint.
func amnesiac(n *paxos.Node, d *paxos.Durable) paxos.Role {
	a := paxos.NewAcceptor(n, d)
	if _, voted := a.Accepted.Get(2); voted && d.Slot == 2 {
		a.Accepted = paxos.Slots[paxos.Vote]{}
	}
	return a
}

func newAmnesiacSearch() (*minimizer, runs.Schedule) {
	roles := paxos.DefaultRoles()
	roles.Acceptor = amnesiac
	return newMinimizer(nil, Options{Property: runs.Refinement}), runs.Schedule{Roles: roles}
}

// The explorer finds a bug that is too deep for breadth-first search over whole runs, and the
// simulator can follow its path.
func TestLongExplorerFindsDeepBug(t *testing.T) {
	m, s := newAmnesiacSearch()
	for _, f := range bootstrapClusters {
		m.searchCluster(f.withRoles(s), f.runs)
	}
	require.Nil(t, m.best.Schedule, "the bug is too shallow to need the explorer")

	m, s = newAmnesiacSearch()
	m.exploreAll(s)
	require.NotNil(t, m.best.Schedule)
	moves, err := m.best.Moves()
	require.NoError(t, err)
	t.Log(moves, m.bestOutcome.Refinement, m.Spent)
	assert.LessOrEqual(t, moves, 16)
	assert.Less(t, m.Spent, Budget/3)

}

// The simulator follows a path whose wrong step is a restart, with the same result and cost each
// time.
func TestFollowExplorerPathToRestart(t *testing.T) {
	roles := paxos.DefaultRoles()
	roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		a := paxos.NewAcceptor(n, d)
		a.Accepted = paxos.Slots[paxos.Vote]{}
		return a
	}
	var found [2]*minimizer
	for i := range found {
		found[i] = newMinimizer(nil, Options{Property: runs.Refinement})
		cluster := bootstrapClusters[0].withRoles(runs.Schedule{Roles: roles})
		out := found[i].exploreModel(cluster, Bounds()["one"])
		require.NotEmpty(t, out.Violation)
		require.NotNil(t, found[i].best.Schedule)
	}
	assert.Equal(t, found[0].best.Schedule.String(), found[1].best.Schedule.String())
	assert.Equal(t, found[0].Spent, found[1].Spent)
}

// The explorer finds nothing in the unmodified protocol. Clients that wait for their responses
// still make a second call, but in fewer states.
func TestLongExplorerFindsNothingInCorrectProtocol(t *testing.T) {
	seconds := func(waits bool) int {
		c := Bounds()["one"]
		c.Waits = waits
		small, err := explore.FromSpec("one", c)
		require.NoError(t, err)
		out, err := explore.Run(context.Background(), io.Discard,
			explore.Options{Model: small, Equal: c, MaxStates: 2000})
		require.NoError(t, err)
		assert.Empty(t, out.Violation)
		return out.Actions["Invoke c1#2"]
	}
	assert.Greater(t, seconds(true), 0)
	assert.Greater(t, seconds(false), seconds(true))
	m := newMinimizer(nil, Options{Property: runs.Refinement, Budget: 100_000})
	assert.False(t, m.exploreAll(runs.Schedule{}), "an incomplete exploration proves no path the shortest")
	assert.Nil(t, m.best.Schedule)
	assert.True(t, explore.Knows(paxos.DefaultRoles()))
	assert.False(t, explore.Knows(testkit.Plants["pliant"]))
}

// Beyond Readable, more acts weigh more than more steps. A run to a wrong step is always weighed by
// its steps.
func TestWeightTradesStepsForActs(t *testing.T) {
	weigh := func(property string, steps, acts int) int {
		o := &runs.Outcome{}
		o.Steps = steps
		s := runs.Schedule{}
		for range acts {
			s.Acts = append(s.Acts, sim.Act{Kind: sim.Deliver})
		}
		return (&minimizer{property: property}).weight(o, runs.Repro{Schedule: &s})
	}
	assert.Less(t, weigh("Agreement", 50, Readable), weigh("Agreement", 45, Readable+1))
	assert.Less(t, weigh("Agreement", 45, Readable), weigh("Agreement", 50, Readable-10),
		"up to Readable acts, steps decide")
	assert.Less(t, weigh(runs.Refinement, 45, Readable+1), weigh(runs.Refinement, 50, Readable))
}
