package member

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/memnet"
)

func TestToleranceCountsDisksAndNotNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		expect := func(failures int, reason string) {
			t.Helper()
			time.Sleep(17 * DefaultLeaderTimeout)
			got := c.nodes[1].Status().Tolerance
			require.Equal(t, failures, got.Failures)
			require.Len(t, got.Uncounted, 1-failures)
			if failures < 1 {
				require.Contains(t, got.Uncounted[0].Reason, reason)
			}
		}
		first := c.disks[3]
		c.wipe(3)
		expect(0, "does not hear")
		c.start(3)
		expect(1, "")

		c.kill(3)
		c.disks[3] = first
		c.start(3)
		expect(0, "later data directory")
		require.True(t, c.nodes[3].Status().Superseded)
		c.wipe(2)
		c.start(2)
		expect(-1, "no vote yet")

		for _, a := range c.first {
			c.kill(a)
		}
		s, err := salvage([]disk.Files{c.disks[1], c.disks[2], c.disks[3]}, newLedger, base.DefaultLimits)
		require.NoError(t, err)
		require.Equal(t, []paxos.NodeID{2, 3}, s.Lost)
	})
}

func TestReplacedProcessDisturbsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, hosts := hostedCluster{t, memnet.New(), t.TempDir()}, map[paxos.NodeID]int{1: 1, 2: 2, 3: 3}
		n1, n2, old := c.bootstrap(hosts)
		successor := hostedCluster{t, c.network, t.TempDir()}.start(3, map[paxos.NodeID]int{1: 1, 2: 2, 3: 13})
		time.Sleep(2 * time.Second)
		require.False(t, successor.Status().Joined, "the voter still runs")
		require.NoError(t, old.Close())
		c.awaitVotes(successor)

		old = c.start(3, hosts)
		time.Sleep(2 * time.Second)
		require.NoError(t, n1.Close())
		require.NoError(t, n2.Close())
		_, err := c.start(1, hosts).Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		require.True(t, old.Status().Superseded)
		require.False(t, old.Status().Votes)
		_, err = old.Invoke(withinTimeouts(t, 1), "anne")
		require.ErrorIs(t, err, ErrRemoved)
	})
}

func TestNodeMarkedAsRemovedGetsNoVote(t *testing.T) {
	for name, marking := range map[string]paxos.Addresses{
		"by all": paxos.AddressesOf(1, 2, 3), "by the leader": paxos.AddressesOf(1),
	} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, func(o *Options) {
				if marking.Has(o.Self) {
					o.Removed = []paxos.NodeID{4}
				}
			})
			c.addrs[4] = "in memory 4"
			c.start(4)
			time.Sleep(5 * time.Second)
			require.Equal(t, c.first, c.nodes[1].Status().Members, name)
			require.True(t, c.nodes[4].Status().Removed, name)
		})
	}
}

func TestNodesWithDifferentLeaderTimeoutsStayInContact(t *testing.T) {
	for _, slow := range []paxos.Addresses{paxos.AddressesOf(1, 2), paxos.AddressesOf(3, 4)} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, func(o *Options) {
				if slow.Has(o.Self) {
					o.LeaderTimeout = 10 * DefaultLeaderTimeout
				}
			})
			c.addLearners(1)
			time.Sleep(5 * time.Second)
			for range 50 {
				time.Sleep(230 * time.Millisecond)
				for a, m := range c.nodes {
					require.EqualValues(t, 1, m.Status().Leader, a)
					require.Equal(t, &Tolerance{Failures: 1}, m.Status().Tolerance, a)
				}
				require.Len(t, c.nodes[1].Status().Learners, 1)
			}
		})
	}
}

func TestBootstrapAsksAMemberThatItsOptionsLack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		c.first = c.first[:1]
		c.joined()
		c.wipe(1)
		time.Sleep(time.Second)
		c.options = func(o *Options) { onlyJoin(o); delete(o.Members, 2) }
		c.start(1)
		time.Sleep(2 * time.Second)
		require.ErrorContains(t, c.nodes[1].Bootstrap(await.Context(t)), "N2 already belongs")
	})
}

func TestClonesOfAnEmptyDirectoryGetDifferentClusterIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bootstrapClone := func() string {
			c := newCluster(t, 1, onlyJoin)
			o := c.optionsOf(1)
			id := disk.Identity{Cluster: o.Cluster, Config: o.config().ID, Address: 1, Disk: 7}
			wal, err := disk.Create(o.files, id)
			require.NoError(t, err)
			require.NoError(t, wal.Close())
			require.NoError(t, c.start(1).Bootstrap(await.Context(t)))
			return c.nodes[1].Status().ClusterID
		}
		require.NotEqual(t, bootstrapClone(), bootstrapClone())
	})
}

// A cancelingReader cancels a context at each read.
type cancelingReader struct {
	io.Reader
	cancel func()
}

func (r cancelingReader) Read(b []byte) (int, error) {
	r.cancel()
	return r.Reader.Read(b)
}

func TestCanceledStartBootstrapsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c, snapshot := newCluster(t, 1, nil), strings.NewReader("anne 5\n")
		o := c.optionsOf(1)
		o.RestoreFrom = cancelingReader{iotest.OneByteReader(snapshot), cancel}
		_, err := StartContext(ctx, o)
		require.ErrorIs(t, err, context.Canceled)
		require.NotZero(t, snapshot.Len(), "it has stopped reading")

		o.RestoreFrom, o.Restore = nil, "anne 6\n"
		_, err = StartContext(ctx, o)
		require.ErrorIs(t, err, context.Canceled)

		c.options = func(o *Options) { o.Restore = "anne 7\n" }
		c.start(1)
		require.Equal(t, "8", c.invoke(1, "anne"))
	})
}

func TestFencingTokensGrowAcrossRestores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var highest paxos.Ballot
		var saved strings.Builder
		for generation := range uint64(3) {
			c := ledBy(t, 1, func(o *Options) { o.Restore = saved.String() })
			saved.Reset()
			require.NoError(t, c.nodes[2].Backup(await.Context(t), &saved))

			// The backup knows nothing of these elections.
			for _, a := range c.first {
				ctx, cancel := context.WithCancel(await.Context(t))
				require.NoError(t, c.nodes[a].TransferLeadership(ctx, a))
				before := highest
				_ = c.nodes[a].WhileLeading(ctx, func(_ context.Context, token paxos.Ballot) {
					highest = token
					cancel()
				})
				require.True(t, before.Less(highest), "%v follows %v", highest, before)
			}

			c.finish()
			s, err := salvage([]disk.Files{c.disks[1]}, newLedger, base.DefaultLimits)
			require.NoError(t, err)
			require.Equal(t, generation, s.Generation)
		}
	})
}

func TestRemovedProcessDoesNotBlockItsID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hostedCluster{t, memnet.New(), t.TempDir()}
		n1, _, old := c.bootstrap(map[paxos.NodeID]int{1: 1, 2: 2, 3: 3})
		require.NoError(t, n1.Remove(await.Context(t), 3))
		c.dir = t.TempDir()
		c.awaitVotes(c.start(3, map[paxos.NodeID]int{1: 1, 2: 2, 3: 13}))
		await.Until(t, "the old process to notice", func() bool { return old.Status().Superseded })
	})
}

func TestBootstrapAtStartWaitsBrieflyForUnreachableNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, hosts := hostedCluster{t, memnet.New(), t.TempDir()}, map[paxos.NodeID]int{1: 1, 2: 2, 3: 3}
		c.start(2, hosts)
		n1 := c.start(1, hosts, func(o *Options) { o.Bootstrap, o.Join, o.LeaderTimeout = true, false, 2*time.Second })
		time.Sleep(3 * time.Second)
		require.False(t, n1.Status().Joined)
		time.Sleep(6 * time.Second)
		require.True(t, n1.Status().Joined)
	})
}
