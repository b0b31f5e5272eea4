package member

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/identity"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func onlyJoin(o *Options) { o.Bootstrap, o.Join = false, true }

// wipe stops nodes, and gives them empty data directories.
func (c *cluster) wipe(nodes ...paxos.NodeID) {
	for _, a := range nodes {
		c.kill(a)
		delete(c.disks, a)
	}
}

func (c *cluster) filesOf(a paxos.NodeID) map[string]string {
	names, err := c.disks[a].List()
	require.NoError(c.t, err)
	files := map[string]string{}
	for _, name := range names {
		data, err := c.disks[a].Read(name)
		require.NoError(c.t, err)
		files[name] = string(data)
	}
	return files
}

func TestClustersOfDifferentBootstrapsRejectEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log shared
		c := ledBy(t, 1, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		c.invoke(1, "old")
		oldID := c.nodes[3].Status().ClusterID
		c.kill(3)
		c.wipe(1, 2)
		c.start(1)
		c.start(2)
		require.Equal(t, "1", c.invoke(1, "new"))
		newID := c.nodes[1].Status().ClusterID
		require.Len(t, newID, 16)
		require.NotEqual(t, oldID, newID)

		c.start(3)
		synctest.Wait()
		before := c.filesOf(3)
		time.Sleep(time.Minute)
		require.Equal(t, "2", c.invoke(1, "new"))
		require.Equal(t, []ForeignPeer{{3, identity.OtherCluster(oldID, newID)}}, c.nodes[1].Status().Foreign)
		require.Len(t, c.nodes[3].Status().Foreign, 2)
		require.Contains(t, log.String(), identity.OtherCluster(newID, oldID))
		require.Equal(t, before, c.filesOf(3))

		// Only stopped nodes can be salvaged. N1 keeps running, so that it has a foreign peer to forget.
		c.kill(2)
		c.kill(3)
		_, err := salvage([]disk.Files{c.disks[2], c.disks[3]}, newLedger, base.DefaultLimits)
		require.ErrorContains(t, err, "different clusters")

		c.wipe(3)
		c.joined()
		require.Empty(t, c.nodes[1].Status().Foreign)
		c.finish()
	})
}

func TestOtherProtocolSettingsAreRejected(t *testing.T) {
	require.Equal(t, originalSettings, currentSettings, "no existing cluster could be upgraded")
	for _, other := range []protocolSettings{{alpha: 32, sessions: 10_000}, {alpha: 64, sessions: 100}} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, nil)
			c.kill(3)
			c.options = func(o *Options) { o.settings = other }
			_, err := Start(c.optionsOf(3))
			require.ErrorContains(t, err, "another node or cluster")
			c.wipe(3)
			c.start(3)
			time.Sleep(10 * time.Second)
			require.False(t, c.nodes[3].Status().Joined)
			require.Contains(t, c.nodes[1].Status().Foreign[0].Reason, "protocol settings")
		})
	}
}

func TestBootstrapIsDoneOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, ctx := newCluster(t, 4, onlyJoin), await.Context(t)
		c.first = c.first[:3]
		c.start(2)
		require.ErrorContains(t, c.nodes[2].Bootstrap(ctx, 1, 3, 4), "no majority")
		c.start(3)
		err := c.nodes[2].Bootstrap(ctx, 1)
		require.ErrorIs(t, err, ErrNoResponse)
		require.ErrorContains(t, err, "N4")
		require.ErrorIs(t, c.start(4).Bootstrap(ctx), ErrNoMember)
		require.ErrorIs(t, c.nodes[2].Bootstrap(ctx, 64), ErrNoMember)
		require.False(t, c.nodes[2].Status().Joined)

		require.NoError(t, c.nodes[2].Bootstrap(ctx, 1))
		require.Equal(t, 2, c.nodes[2].Status().SessionProtocol)
		require.ErrorIs(t, c.nodes[2].Bootstrap(ctx), ErrClusterExists)
		require.ErrorIs(t, c.start(1).Bootstrap(ctx), ErrClusterExists)
		c.joined()
		require.Equal(t, "1", c.invoke(1, "anne"))
		c.finish()
	})
}

func TestSoleInitialMemberAsksTheNodesThatJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.first = c.first[:1]
		c.joined()
		c.wipe(1)
		c.set(c.cut, 1, true)
		m := c.start(1)
		time.Sleep(19 * DefaultLeaderTimeout)
		c.set(c.cut, 1, false)
		<-m.Done()
		require.ErrorIs(t, m.Err(), ErrClusterExists)
		require.False(t, m.Status().Joined)
	})
}

func TestLeftoverDirectoryCapturesNoEmptyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		c.kill(3)
		c.wipe(1, 2)
		c.options = onlyJoin
		c.startAll()
		time.Sleep(10 * time.Second)
		require.ErrorContains(t, c.nodes[1].Bootstrap(await.Context(t)), "N3 already belongs")
		c.wipe(3)
		c.start(3)
		require.NoError(t, c.nodes[1].Bootstrap(await.Context(t)))
		c.joined()
	})
}

func TestBootstrapDoesNotReplaceAnInterruptedRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, func(o *Options) { o.Restore = "anne 5\n" })
		c.start(1)
		c.kill(1)
		c.options = onlyJoin
		c.startAll()
		for _, m := range c.nodes {
			err := m.Bootstrap(await.Context(t))
			require.ErrorIs(t, err, ErrClusterExists)
			require.ErrorContains(t, err, "N1: an earlier restore did not finish")
		}
	})
}
