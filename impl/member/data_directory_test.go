package member

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// mixedLink reports an old frame version for some peers.
type mixedLink struct {
	Network
	old paxos.Addresses
}

func (l mixedLink) Understands(a paxos.NodeID) int {
	if l.old.Has(a) {
		return peermsg.Version - 1
	}
	return peermsg.Version
}

// TestDataDirectoryKeepsFormatWhileOneMemberIsOld restarts N1 from a checkpoint that does not know
// the old member N4, and replaces the data directory of N2.
func TestDataDirectoryKeepsFormatWhileOneMemberIsOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := paxos.AddressesOf(1, 2, 3, 4)
		c := legacyCluster(t, 3, func(o *Options) {
			connect, old := o.Connect, old
			o.Connect = func(receive func(paxos.NodeID, []byte)) (Network, error) {
				network, err := connect(receive)
				return mixedLink{network, old}, err
			}
		})
		c.joined()
		time.Sleep(time.Minute)
		c.kill(1)
		c.addrs[4] = "in memory 4"
		c.start(4)
		c.await(4, "a vote", func(s Status) bool { return s.Votes })
		old = paxos.AddressesOf(4)
		c.start(1)
		time.Sleep(time.Minute)
		c.kill(2)
		delete(c.disks, 2)
		c.start(2)
		c.await(2, "a vote", func(s Status) bool { return s.Votes })
		for _, a := range []paxos.NodeID{1, 2} {
			m := c.nodes[a]
			_, err := m.Invoke(await.Context(t), "anne")
			require.NoError(t, err)
			c.kill(a)
			require.True(t, m.core.wal.Aged(), a)
			c.start(a)
		}

		old = 0
		for a := range c.addrs {
			c.kill(a)
			c.start(a)
		}
		m := c.nodes[1]
		c.await(1, "session protocol 2", func(s Status) bool { return s.SessionProtocol == 2 })
		c.kill(1)
		require.False(t, m.core.wal.Aged())
	})
}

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
