package search

import (
	"testing"

	"multipaxos/fuzz/runs"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Branching from a wrong step finds a violated invariant. The unmodified protocol has no such step.
func TestLongBranchFromWrongStep(t *testing.T) {
	const property = "PromisesNeverFall"
	r := mustSearch(t, Options{Method: "pos", Seed: 1, Runs: 5000, Roles: pliantRoles(),
		Properties: []string{property}})
	require.NotNil(t, r.Failure)
	none, err := newBrancher(r.Schedule, runs.Refinement)
	require.NoError(t, err)
	assert.Nil(t, none, "no branching is needed to find the wrong step itself")
	w, err := newBrancher(r.Schedule, property)
	require.NoError(t, err)
	require.NotNil(t, w)
	s, found, err := w.nextViolation(t.Context(), 1_000_000)
	require.NoError(t, err)
	require.True(t, found)
	o, err := s.Run(nil)
	require.NoError(t, err)
	assert.True(t, o.Breaks(property))
	assert.Less(t, w.spent, 1_000_000)

	passes := r.Schedule
	passes.Roles = runs.Schedule{}.Roles
	none, err = newBrancher(passes, property)
	require.NoError(t, err)
	assert.Nil(t, none)
	w.of.Roles = passes.Roles
	_, found, err = w.nextViolation(t.Context(), w.spent+200_000)
	require.NoError(t, err)
	assert.False(t, found)
}

// untilWrong returns the shortest prefix that contains the wrong step.
func TestPrefixUntilWrongStep(t *testing.T) {
	r := mustSearch(t, Options{Method: "pos", Seed: 3, Runs: 5000, Roles: pliantRoles(), Refined: true,
		Small: runs.Schedule{Nodes: 3}})
	require.NotNil(t, r.Failure)
	w := &brancher{of: r.Schedule, property: "PromisesNeverFall"}
	acts, err := w.untilWrong(r.Schedule)
	require.NoError(t, err)
	for less, want := range []bool{true, false} {
		isWrong, err := w.goesWrong(r.Schedule, len(acts)-less)
		require.NoError(t, err)
		assert.Equal(t, want, isWrong)
	}
}
