package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/sim"
)

// Most users tune nothing.
func TestSeedsResembleDeployments(t *testing.T) {
	const seeds = 5000
	var defaults int
	for seed := range uint64(seeds) {
		o := Random(seed)
		if o.hasDefaults() {
			defaults++
		}
	}
	t.Logf("of %d seeds, %d have the default options", seeds, defaults)
	assert.GreaterOrEqual(t, defaults, seeds/5)
	assert.Len(t, scenarios, 107, "Random promises this period")
}

// A store that syncs after each slot cannot catch up with a leader that has no store, and sustained
// clients would go on until it has.
func TestStoresOnSlowDisksCanKeepUpWithOtherNodes(t *testing.T) {
	for seed := range uint64(100) {
		o := Options{Nodes: 3, Sustain: ms, SyncTime: 10 * ms, CheckpointBytes: 1}
		dice{sim.Seeded(seed)}.addStores(&o)
		if isMixed := 0 < len(o.Stores) && len(o.Stores) < MaxNodes; isMixed {
			assert.Greater(t, o.CheckpointBytes, 10_000, "seed %d", seed)
		}
	}
}
