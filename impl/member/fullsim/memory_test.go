package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/internal/testutil/testenv"
)

// With one follower hung, ten times the traffic must need no more memory, and no longer a log.
func TestLongHungFollowerNeedsNoMoreMemoryOrLog(t *testing.T) {
	testenv.Need(t, testenv.CI)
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
		once, tenTimes := run(commands), run(10*commands)
		memory, log := float64(tenTimes.Retained)/float64(once.Retained), float64(tenTimes.Log)/float64(once.Log)
		t.Logf("%s: memory %d and %d bytes (%.2f times), log %d and %d bytes (%.2f times)", kind, once.Retained,
			tenTimes.Retained, memory, once.Log, tenTimes.Log, log)
		assert.Less(t, memory, 1.2)
		assert.Less(t, log, 1.2)
	}
}
