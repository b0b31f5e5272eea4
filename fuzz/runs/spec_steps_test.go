package runs

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/sim"
)

// Without faults, most steps change something. A repeated heartbeat does not.
func TestMovesCountsStateChanges(t *testing.T) {
	s := Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1}
	o, err := s.Do(nil)
	require.NoError(t, err)
	moves, err := s.SpecSteps()
	require.NoError(t, err)
	assert.Greater(t, moves, o.Steps/2)
	assert.Less(t, moves, o.Steps, "the first start of a node does not count")

	s.Acts = []sim.Act{{Kind: sim.Kill}}
	crashed, err := s.Do(nil)
	require.NoError(t, err)
	require.Equal(t, 1, crashed.Crashes)
	again, err := s.SpecSteps()
	require.NoError(t, err)
	assert.Greater(t, again, moves, "a crash counts")
}
