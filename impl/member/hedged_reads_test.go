package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func TestFailedPeerDelaysOneReadByTheHedgeDelay(t *testing.T) {
	const hedgeDelay = paxos.LeaderTimeout / 40 // as in package reads
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.joined()
		time.Sleep(time.Second) // until the bootstrap has written its last entry
		leader := c.leader()
		m, first, second := c.any(int(leader)-1), leader%3+1, (leader+1)%3+1
		read := func() time.Duration {
			start := time.Now()
			_, err := m.Read(await.Context(t), "anne")
			require.NoError(t, err)
			return time.Since(start)
		}
		c.set(c.cut, first, true)
		require.Zero(t, read())
		c.set(c.cut, first, false)
		c.set(c.cut, second, true)
		require.Equal(t, inspect(t, m, func(c *core) time.Duration { return c.env.Scaled(hedgeDelay) }), read())
		require.Zero(t, read())
	})
}
