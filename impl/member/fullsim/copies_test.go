package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

// Few seeds of the default workload have an old copy. These runs have one, and no other fault.
func TestOldCopiesLoseNoWriteThatAPeerHas(t *testing.T) {
	count := 8
	if testenv.AtLeast(testenv.Release) {
		count = 60
	}
	excused := 0
	for seed := range uint64(count) {
		o := Options{Seed: seed, Nodes: []int{3, 3, 5}[seed%3], Commands: 20, Pause: 100 * ms, LowLimits: seed%4 == 3,
			Faults: []Fault{{At: time.Second, Kind: plan.OldCopy, Node: 1 + paxos.NodeID(seed%2), For: 600 * ms}}}
		result := requirePasses(t, o)
		assert.Equal(t, 1, result.Did[plan.OldCopy], "seed %d", seed)
		if result.CopyExcused {
			excused++
		}
	}
	t.Logf("%d of %d runs were excused", excused, count)
	assert.Less(t, excused, count/2, "the oracle excuses too much")
}

// Only a random offset separates the request IDs of a copy from those of a later process of its
// original. The lowered limit of IDs would leave 16 offsets, so a run with a copy must not lower
// it.
func TestOldCopiesRepeatNoReadID(t *testing.T) {
	count := 1
	if testenv.AtLeast(testenv.CI) {
		count = 4
	}
	for seed := range uint64(count) {
		requirePasses(t, Options{Seed: seed, Nodes: 3, Commands: 200, Pause: 10 * ms, LowLimits: true, Faults: []Fault{
			{At: time.Second, Kind: plan.OldCopy, Node: 1, For: 1500 * ms},
			{At: 1100 * ms, Kind: plan.Kill, Node: 1, For: 10 * ms},
		}})
	}
}

func TestOldCopiesWaitForLargeVotes(t *testing.T) {
	count := 1
	if testenv.AtLeast(testenv.Release) {
		count = 10
	}
	for seed := range uint64(count) {
		result := requirePasses(t, plan.CopyOnSlowLinks(sim.Seeded(seed), seed))
		assert.Positive(t, result.Did[plan.OldCopy], "seed %d", seed)
	}
}

func TestRestartedMajorityServesBesideASlowLink(t *testing.T) {
	for _, slowness := range []int{100, 1000} {
		result := requirePasses(t, Options{Commands: 5, Patience: 10 * time.Second, Silence: time.Minute,
			Uplink: plan.Uplink{Node: 1, Slowness: slowness},
			Faults: []Fault{{At: 2 * time.Second, Kind: plan.Isolate, Node: 1, For: 600 * ms, Then: 1}}})
		assert.Equal(t, 1, result.Did[plan.Isolate])
	}
}
