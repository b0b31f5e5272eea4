package member

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/identity"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/memnet"
)

// A hostedCluster runs members with the real transport, on a network in memory.
type hostedCluster struct {
	t       *testing.T
	network *memnet.Network
	dir     string
}

// start starts a node. hosts has the last byte of each node's IP address in its configuration.
func (c hostedCluster) start(self paxos.NodeID, hosts map[paxos.NodeID]int, changes ...func(*Options)) *Member {
	o := Options{Cluster: "test", Self: self, Members: map[paxos.NodeID]string{}, Join: true, Log: logger(),
		InitialMembers: []paxos.NodeID{1, 2, 3}, Dir: filepath.Join(c.dir, self.String()), Machine: newLedger}
	for a, host := range hosts {
		o.Members[a] = fmt.Sprintf("127.0.0.%d:7000", host)
	}
	listener, err := c.network.Listen(o.Members[self])
	require.NoError(c.t, err)
	host, _, _ := net.SplitHostPort(o.Members[self])
	o.Transport = transport.Options{Listener: listener, Dial: c.network.Dialer(host)}
	for _, change := range changes {
		change(&o)
	}
	m, err := Start(o)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { m.Close() })
	return m
}

func (c hostedCluster) bootstrap(hosts map[paxos.NodeID]int) (n1, n2, n3 *Member) {
	n1, n2, n3 = c.start(1, hosts), c.start(2, hosts), c.start(3, hosts)
	require.NoError(c.t, n1.Bootstrap(await.Context(c.t)))
	c.awaitVotes(n1, n2, n3)
	return n1, n2, n3
}

func (c hostedCluster) awaitVotes(members ...*Member) {
	for _, m := range members {
		await.Until(c.t, "a vote and a leader", func() bool { return m.Status().Votes && m.Status().Leader != 0 })
	}
}

func TestMovedNodeIsReachedAndRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, old := hostedCluster{t, memnet.New(), t.TempDir()}, map[paxos.NodeID]int{1: 1, 2: 2, 3: 3}
		n1, n2, n3 := c.bootstrap(old)
		ctx, stop := context.WithCancel(t.Context())
		longestGap := make(chan time.Duration)
		go func(m *Member) {
			var gap time.Duration
			for last := time.Now(); ctx.Err() == nil; last = time.Now() {
				time.Sleep(50 * time.Millisecond)
				_, _ = m.Invoke(ctx, "anne")
				gap = max(gap, time.Since(last))
			}
			longestGap <- gap
		}(n1)

		// N3 moves, and is needed for the quorum soon after.
		require.NoError(t, n3.TransferLeadership(ctx, 1))
		require.NoError(t, n3.Close())
		time.Sleep(3 * time.Second)
		n3 = c.start(3, map[paxos.NodeID]int{1: 1, 2: 2, 3: 13})
		time.Sleep(DefaultLeaderTimeout)
		require.NoError(t, n2.Close())
		time.Sleep(time.Second)
		stop()
		gap := <-longestGap
		t.Logf("longest gap: %v", gap)
		require.Less(t, gap, 2*DefaultLeaderTimeout)

		// N2 moves too. Only its data directory knows where N3 is, and N3 cannot know where N2 is.
		require.NoError(t, n1.Close())
		n2 = c.start(2, map[paxos.NodeID]int{1: 1, 2: 12, 3: 3})
		_, err := n2.Invoke(await.Context(t), "anne")
		require.NoError(t, err)

		require.NoError(t, n2.Close())
		damaged := "N3 127.0.0.9:7000\ncrc 00000000\n"
		require.NoError(t, os.WriteFile(filepath.Join(c.dir, "N2", "addresses"), []byte(damaged), 0o600))
		n2 = c.start(2, map[paxos.NodeID]int{1: 1, 2: 12, 3: 3})
		require.Empty(t, n2.core.savedAddresses, "the file is damaged")
		c.awaitVotes(n2, n3)
	})
}

func TestJoiningNodeNeedsOneContact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hostedCluster{t, memnet.New(), t.TempDir()}
		n1, _, _ := c.bootstrap(map[paxos.NodeID]int{1: 1, 2: 2, 3: 3})
		require.NoError(t, n1.TransferLeadership(await.Context(t), 1))
		n4, n5 := c.start(4, map[paxos.NodeID]int{2: 2, 4: 4}), c.start(5, map[paxos.NodeID]int{3: 3, 5: 5})
		c.awaitVotes(n4, n5)
		time.Sleep(DefaultLeaderTimeout)
		require.NoError(t, n4.TransferLeadership(await.Context(t), 5))
	})
}

func TestForeignNodeCannotTakeAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := map[paxos.NodeID]int{1: 1, 2: 2, 3: 3}
		other := hostedCluster{t, memnet.New(), t.TempDir()}
		o1, o2, o3 := other.bootstrap(hosts)
		for _, m := range []*Member{o1, o2, o3} {
			require.NoError(t, m.Close())
		}
		c := hostedCluster{t, memnet.New(), t.TempDir()}
		n1, _, _ := c.bootstrap(hosts)
		other.network = c.network
		o3 = other.start(3, map[paxos.NodeID]int{1: 1, 2: 2, 3: 13})
		time.Sleep(10 * time.Second)
		peer := n1.Status().Peers[1]
		require.True(t, peer.Connected && peer.Receiving)
		require.Equal(t, "127.0.0.3:7000", peer.At)
		require.NoFileExists(t, filepath.Join(c.dir, "N1", "addresses"))
		reason := identity.OtherCluster(n1.Status().ClusterID, o3.Status().ClusterID)
		require.Contains(t, o3.Status().Foreign, ForeignPeer{1, reason})
		require.Equal(t, n1.Status().ClusterID, o3.Status().Peers[0].ForeignCluster)
	})
}

// A stale copy of a directory has forgotten votes, so a quorum with it can lose commands.
func TestPeersRememberAcrossARestartHowFarANodeHasVoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, hosts := hostedCluster{t, memnet.New(), t.TempDir()}, map[paxos.NodeID]int{1: 1, 2: 2, 3: 3}
		n1, n2, n3 := c.bootstrap(hosts)
		require.NoError(t, errorOf(n1.Invoke(await.Context(t), "anne")))
		time.Sleep(3 * time.Second)
		for _, m := range []*Member{n1, n2, n3} {
			require.NoError(t, m.Close())
		}
		require.Positive(t, c.start(1, hosts).Status().Peers[0].Voted)
	})
}

func TestNodeWithOtherInitialMembersGetsNoConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, hosts := hostedCluster{t, memnet.New(), t.TempDir()}, map[paxos.NodeID]int{1: 1, 2: 2}
		n1 := c.start(1, hosts)
		c.start(2, hosts, func(o *Options) { o.InitialMembers = nil })
		time.Sleep(time.Second)
		require.False(t, n1.Status().Peers[0].Connected)
		require.False(t, n1.Status().Removed)
	})
}

func TestEmptyNodesLearnAddressesFromACommonContact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hostedCluster{t, memnet.New(), t.TempDir()}
		c.start(1, map[paxos.NodeID]int{1: 1, 2: 2, 3: 3})
		c.start(3, map[paxos.NodeID]int{1: 1, 3: 3})
		m := c.start(2, map[paxos.NodeID]int{1: 1, 2: 2})
		await.Until(t, "a connection to N3", func() bool {
			peers := m.Status().Peers
			return len(peers) == 2 && peers[1].Connected
		})
	})
}

// A replaced process that connected during a long replay would keep its successor out.
func TestRestartedMemberKnowsAReplacedPeerBeforeItHasReplayedItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, hosts := hostedCluster{t, memnet.New(), t.TempDir()}, map[paxos.NodeID]int{1: 1, 2: 2, 3: 3}
		n1, n2, old := c.bootstrap(hosts)
		require.NoError(t, old.Close())
		successor := hostedCluster{t, c.network, t.TempDir()}.start(3, map[paxos.NodeID]int{1: 1, 2: 2, 3: 13})
		c.awaitVotes(successor)
		slot := successor.Status().Slot
		await.Until(t, "a checkpoint", func() bool { return n1.Status().Checkpoint+paxos.DefaultWindow/2 > slot })
		for _, m := range []*Member{n1, n2, successor} {
			require.NoError(t, m.Close())
		}

		replayed := make(chan struct{})
		defer close(replayed)
		c.start(1, hosts, func(o *Options) { withSlowSteps(o); o.simulation.AfterStep = func() { <-replayed } })
		require.FileExists(t, filepath.Join(c.dir, "N1", "addresses"))
		old = c.start(3, hosts)
		time.Sleep(3 * DefaultLeaderTimeout)
		require.True(t, old.Status().Superseded)
	})
}

// A cluster that is tuned for a fast failover must not wait long on a dead connection.
func TestDeadConnectionIsNoticedAtThePaceOfTheLeaderTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, hosts := hostedCluster{t, memnet.New(), t.TempDir()}, map[paxos.NodeID]int{1: 1, 2: 2}
		fast := func(o *Options) { o.LeaderTimeout = minLeaderTimeout }
		c.start(2, hosts, fast)
		m := c.start(1, hosts, fast)
		await.Until(t, "a connection", func() bool { return m.Status().Peers[0].Connected })
		c.network.Block("127.0.0.2", "127.0.0.1")
		time.Sleep(40 * minLeaderTimeout)
		require.False(t, m.Status().Peers[0].Connected)
	})
}
