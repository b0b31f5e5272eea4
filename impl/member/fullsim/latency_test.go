package fullsim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/internal/testutil/testenv"
)

// TestLongCommandTakesOneRoundTrip checks that a client of the leader waits for one round trip,
// whatever the number of clients, and that the throughput is as high as that allows.
func TestLongCommandTakesOneRoundTrip(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for _, delay := range []time.Duration{10 * time.Millisecond, 50 * time.Millisecond} {
		for _, clients := range []int{1, 16, 64} {
			t.Run(fmt.Sprintf("%v one way, %d clients", delay, clients), func(t *testing.T) {
				median, rate := measureLatency(t, delay, clients)
				ideal := float64(clients) / (2 * delay).Seconds()
				t.Logf("median %v, %.2f round trips; %.0f responses/s, %.2f of the ideal", median,
					float64(median)/float64(2*delay), rate, rate/ideal)
				require.Less(t, float64(median)/float64(2*delay), 1.1)
				require.Greater(t, rate/ideal, 0.95)
			})
		}
	}
}

// measureLatency returns the median latency of the leader's clients, and the responses per second.
func measureLatency(t *testing.T, delay time.Duration, clients int) (median time.Duration, rate float64) {
	w := startUnderLoad(Options{Clients: clients, Delay: delay, SyncTime: 200 * time.Microsecond})
	defer w.End()
	for _, c := range w.Clients {
		c.Node = w.Nodes[0]
	}

	const from, until = 4 * time.Second, 9 * time.Second
	var took []time.Duration
	w.On.CallEnded.Do(func(c *env.Call) {
		if c.Method == "Execute" && c.Err == nil && c.CalledAt > from {
			took = append(took, w.Now-c.CalledAt)
		}
	})
	w.runUntil(until)
	require.Nil(t, w.Violation)
	slices.Sort(took)
	return took[len(took)/2], float64(len(took)) / (until - from).Seconds()
}
