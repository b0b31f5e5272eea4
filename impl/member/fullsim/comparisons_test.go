package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
)

func TestUnreadableStoreLeavesService(t *testing.T) {
	o := Options{Seed: 1, Commands: 50, Pause: 50 * ms, CompareEvery: time.Second, Stores: allStores,
		Faults: []Fault{{At: time.Second, Kind: plan.UnreadableStore, Node: 1, For: time.Second}}}
	require.Equal(t, 1, requirePasses(t, o).Did[plan.UnreadableStore])
}
