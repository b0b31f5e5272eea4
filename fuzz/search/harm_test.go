package search

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// An Acceptor that writes nothing to disk takes a wrong step in a run without faults. It takes a
// crash and another operation for a client to notice.
func TestHarmFindsLostWrite(t *testing.T) {
	from := runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1,
		Roles: faultyroles.Plants["forgetful"]}
	origin, err := from.Do(nil)
	require.NoError(t, err)
	require.Equal(t, runs.Refinement, origin.Property())

	found, err := Harm(t.Context(), from, shrink.Options{Budget: 200_000})
	require.NoError(t, err)
	require.NotNil(t, found.Failure)
	again, err := Harm(t.Context(), from, shrink.Options{Budget: 200_000})
	require.NoError(t, err)
	assert.Equal(t, found.Schedule.String(), again.Schedule.String(), "the search is deterministic")

	small, err := shrink.Run(found.Schedule, shrink.Options{Property: runs.Linearizability, Budget: 300_000})
	require.NoError(t, err)
	o := small.Outcome
	assert.Equal(t, "bank", o.Machine)
	assert.Equal(t, 2, o.Stats.Calls)
	assert.NotNil(t, o.WrongStep())
	require.NotNil(t, o.WrongResponse())
	assert.Equal(t, linear.Violation, linear.BruteForce(o.History, linear.Options{KeepPending: true}))

	correct := small.Run
	correct.Roles = paxos.Constructors{}
	o, err = correct.Do(nil)
	require.NoError(t, err)
	assert.Empty(t, o.Failure())
}

// Every run of the search is also a test of the protocol, under schedules that no other test draws.
func TestHarmFindsNothingInCorrectProtocol(t *testing.T) {
	budget := 600_000
	if !testenv.AtLeast(testenv.Release) {
		budget = 100_000
	}
	for _, reads := range []bool{false, true} {
		from := runs.Run{Machine: "bank", Nodes: 5, Clients: 1, Operations: 1, Reads: reads}
		found, err := Harm(t.Context(), from, shrink.Options{Budget: budget})
		require.NoError(t, err)
		assert.Greater(t, found.Runs, 50)
		if found.Failure != nil {
			t.Errorf("%s\n%v", found.Failure.Failure(), found.Schedule)
		}
	}
}
