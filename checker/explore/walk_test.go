package explore

import (
	"io"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// Random walks reach most states of a small model, and none that the search has missed.
func TestWalksStayInVisitedStates(t *testing.T) {
	o := Options{Model: findModel(t, "single")}
	visited, _, err := o.visit(t.Context(), io.Discard, newProtocol(o.Model, paxos.Constructors{}))
	require.NoError(t, err)
	walker, err := visited.Walker()
	require.NoError(t, err)

	random, reached := rand.New(rand.NewPCG(1, 0)), map[uint64]bool{}
	for range 100_000 {
		if choices := walker.Choices(); choices > 0 {
			walker.Take(random.IntN(choices))
		} else {
			walker.Begin()
		}
		key, isVisited := walker.Key()
		require.True(t, isVisited)
		reached[key] = true
	}
	require.Greater(t, len(reached), visited.States/2)
}
