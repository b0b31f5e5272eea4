package member

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func TestRejectedSnapshotsDoNotAccumulate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, func(o *Options) {
			o.Machine = func() paxos.StateMachine { return &forkingText{strings.Repeat("x", 1<<20)} }
			if o.Self == 3 {
				o.Machine = func() paxos.StateMachine { return broken{} }
			}
		})
		c.start(1)
		c.start(2)
		c.await(2, "the state", func(s Status) bool { return s.Joined })
		c.start(3)
		time.Sleep(5 * time.Second)
		names, err := c.disks[3].List()
		require.NoError(t, err)
		require.LessOrEqual(t, strings.Count(strings.Join(names, " "), "state-"), 2, names)
	})
}

// costly takes 10 ms for each command, and counts them.
type costly struct {
	ledger
	applied *atomic.Int64
}

func (c *costly) Apply(input string) string {
	time.Sleep(10 * time.Millisecond)
	c.applied.Add(1)
	return c.ledger.Apply(input)
}

// TestReplayAtRestartIsBounded restarts a node after various numbers of small, expensive commands.
func TestReplayAtRestartIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var applied atomic.Int64
		c := newCluster(t, 1, func(o *Options) {
			o.Machine = func() paxos.StateMachine { return &costly{ledger{}, &applied} }
		})
		m := c.start(1)
		for _, commands := range []int{500, 60, 60, 60, 60, 130} {
			for range commands {
				_, err := m.Invoke(await.Context(t), "anne")
				require.NoError(t, err)
			}
			c.kill(1)
			applied.Store(0)
			m = c.start(1)
			_, err := m.Read(await.Context(t), "anne")
			require.NoError(t, err)
			require.LessOrEqual(t, applied.Load(), int64(125), "commands replayed, of 10 ms each")
		}
	})
}
