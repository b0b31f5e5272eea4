package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/await"
)

// In a healthy cluster, a call waits only for disks and links, however long the timeouts are.
func TestCallsWaitForNoTimer(t *testing.T) {
	for _, size := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, size, func(o *Options) { o.LeaderTimeout = 20 * time.Second })
			c.startAll()
			time.Sleep(3 * time.Minute)
			start := time.Now()
			for _, a := range c.first {
				require.NoError(t, c.nodes[a].TransferLeadership(await.Context(t), a))
				require.True(t, c.nodes[a].Status().Leads)
				require.NoError(t, c.load(3, 3, nil))
				c.invoke(a, "anne")
				time.Sleep(10 * time.Millisecond)
				for _, m := range c.nodes {
					require.Equal(t, c.nodes[a].Status().Slot, m.Status().Slot)
				}
			}
			if size == 1 {
				c.kill(1)
				c.start(1)
				c.invoke(1, "anne")
			}
			require.Less(t, time.Since(start), time.Second)
		})
	}
}

func TestQuarantinedLeaderIsSucceededWithoutATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := flakyCluster(t, func(*Options) {})
		go c.nodes[1].Invoke(t.Context(), "flaky")
		c.await(2, "the quarantine", func(s Status) bool { return s.Quarantined })
		start := time.Now()
		require.NotEqualValues(t, 2, c.leader())
		require.Less(t, time.Since(start), DefaultLeaderTimeout/2)
	})
}
