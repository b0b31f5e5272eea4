package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/internal/testutil/testenv"
)

// With one follower hung, more traffic must need no more memory, and no longer a log.
func TestLongHungFollowerNeedsNoMoreMemoryOrLog(t *testing.T) {
	testenv.Need(t, testenv.CI)
	factors := []int{3}
	if testenv.AtLeast(testenv.Release) {
		factors = append(factors, 10)
	}
	for _, kind := range []Kind{plan.Stall, plan.Hang} { // its state machine or its disk
		run := func(commands int) Result {
			o := Options{Seed: 1, Clients: 2, Commands: commands, Largest: 5000, Seldom: 1, Pause: ms, LowLimits: true,
				CheckpointBytes: 500_000, SyncTime: ms / 20}
			if kind == plan.Hang { // the shorter run must fill its inbox too, whose limit is never lowered
				o.Largest, o.LowLimits = 60_000, false
			}
			o.Faults = []Fault{{At: 500 * ms, Kind: kind, Node: 3, For: 2 * ms * time.Duration(commands)}}
			return requirePasses(t, o)
		}
		// Memory rises and falls with each checkpoint, and is only sampled. The shorter run needs
		// enough samples to meet a peak.
		commands := map[Kind]int{plan.Stall: 6000, plan.Hang: 2000}[kind]
		once := run(commands)
		for _, factor := range factors {
			more := run(factor * commands)
			memory, log := float64(more.Retained)/float64(once.Retained), float64(more.Log)/float64(once.Log)
			t.Logf("%s, %d times the traffic: memory %d and %d bytes (%.2f times), log %d and %d bytes (%.2f times)",
				kind, factor, once.Retained, more.Retained, memory, once.Log, more.Log, log)
			assert.Less(t, memory, 1.2)
			assert.Less(t, log, 1.2)
		}
	}
}
