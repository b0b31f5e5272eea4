package member

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/await"
)

// A response to an earlier process may still be in flight, and must not match a new request.
func TestRequestIDsAreNotReused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		var earlier []uint64
		for process := range 6 {
			if process%2 == 0 {
				delete(c.disks, 1)
			}
			m := c.start(1)
			_, err := m.Invoke(await.Context(t), "anne")
			require.NoError(t, err)
			c.kill(1)
			id := m.core.router.Stats().NextID
			for _, other := range earlier {
				require.Greater(t, max(id, other)-min(id, other), uint64(1<<31), "process %d", process)
			}
			earlier = append(earlier, id)
		}
	})
}
