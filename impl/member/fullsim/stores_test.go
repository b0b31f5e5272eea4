package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

var allStores = []paxos.Address{1, 2, 3}

// TestSlowCommitsKeepTheLeader has commits that take up to five leader timeouts.
func TestSlowCommitsKeepTheLeader(t *testing.T) {
	o := Options{Seed: 1, Commands: 300, Pause: 50 * ms, CheckpointBytes: 10_000, Stores: allStores,
		CommitTime: time.Second}
	result := requirePasses(t, o)
	require.Greater(t, result.Slowest, 500*ms, "no client has waited for a slow commit")
	require.Equal(t, 1, result.Leaders)
}
