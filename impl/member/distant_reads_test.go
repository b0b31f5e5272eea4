package member

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func TestFollowerReadLatencyBesideWrites(t *testing.T) {
	const roundTrip, calls = 80 * time.Millisecond, 200
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		c.mu.Lock()
		c.transit = func(_, _ paxos.NodeID, _ int, _ bool) time.Duration { return roundTrip / 2 }
		c.mu.Unlock()
		time.Sleep(20 * time.Second) // until the pings have forgotten the short links
		leader := c.leader()

		var wg sync.WaitGroup
		var total atomic.Int64
		for range calls {
			wg.Go(func() {
				_, err := c.nodes[leader].Invoke(await.Context(t), "anne")
				assert.NoError(t, err)
			})
			wg.Go(func() {
				start := time.Now()
				_, err := c.nodes[leader%3+1].Read(await.Context(t), "anne")
				assert.NoError(t, err)
				total.Add(int64(time.Since(start)))
			})
			time.Sleep(3 * time.Millisecond)
		}
		wg.Wait()

		trips := float64(total.Load()) / calls / float64(roundTrip)
		t.Logf("a read takes %.2f round trips", trips)
		require.LessOrEqual(t, trips, 1.6)
	})
}
