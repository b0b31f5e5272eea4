package search

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
)

func TestMixedFindsHarmThatItsScheduleRepeats(t *testing.T) {
	r, err := Search(t.Context(), Options{Method: Mixed, Runs: 2000, Roles: faultyroles.Plants["forgetful"]})
	require.NoError(t, err)
	require.NotNil(t, r.Failure)
	require.Nil(t, r.Failure.WrongStep())

	again, err := r.Schedule.Do(nil)
	require.NoError(t, err)
	assert.Equal(t, r.Failure.Failure(), again.Failure())
}

func TestEachMixedStrategyPassesWithinTheLimits(t *testing.T) {
	for nodes := 1; nodes <= runs.MaxNodes; nodes++ {
		small := runs.Cluster{Machine: []string{"bank", "kv"}[nodes%2], Nodes: nodes, Clients: 2, Operations: nodes}
		for _, s := range newMixed(Options{Small: small}, rand.New(rand.NewPCG(uint64(nodes), 0))).strategies {
			o, err := s.run()
			require.NoError(t, err, s.name)
			assert.Empty(t, o.Failure(), s.name)
			assert.Equal(t, []any{small.Machine, nodes}, []any{o.Machine, o.Nodes}, s.name)
			assert.LessOrEqual(t, o.Clients, small.Clients, s.name)
			assert.LessOrEqual(t, o.Operations, small.Operations, s.name)
		}
	}
}

func TestMixedRejectsInvalidClusters(t *testing.T) {
	for _, small := range []runs.Cluster{{Nodes: -1}, {Nodes: 99}, {Clients: -1}, {Operations: -1}, {Machine: "x"}} {
		_, err := Search(t.Context(), Options{Method: Mixed, Runs: 1, Small: small})
		assert.Error(t, err, "%+v", small)
	}
}
