package shrink

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// Another client changes the rank of every pending event, and the trace does not tell a returning
// disk from a new one. Prefix must repeat the faults all the same.
func TestPrefixRepeatsFaultsOnAnotherCluster(t *testing.T) {
	s := runs.Schedule{Machine: "kv", Nodes: 5, Clients: 1, Operations: 120, Acts: make([]sim.Act, 1700)}
	s.Acts[1299], s.Acts[1300] = sim.Act{Kind: sim.Wipe, Which: 4}, sim.Act{Kind: sim.Restart}
	s.Acts[1499], s.Acts[1500] = sim.Act{Kind: sim.Return}, sim.Act{Kind: sim.Restart}
	s.Acts[1699] = sim.Act{Kind: sim.Mend}
	want, err := s.Run(nil)
	require.NoError(t, err)
	require.Equal(t, 1, want.Wiped)
	require.Positive(t, want.Returned)

	cluster := s
	cluster.Clients, cluster.Acts = 2, nil
	prefix, err := Prefix(runs.Repro{Schedule: &s}, math.MaxUint64, cluster)
	require.NoError(t, err)
	got, err := prefix.Run(nil)
	require.NoError(t, err)
	assert.Empty(t, got.Failure())
	assert.Equal(t, want.Wiped, got.Wiped)
	assert.Equal(t, want.Returned, got.Returned)
}
