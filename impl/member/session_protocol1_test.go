package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// storedCommand is the last command of a session in the state of a protocol1Cluster.
var storedCommand = batch.Command{Session: 1, Seq: 1, Low: 1, Input: "anne"}

// protocol1Cluster returns a stopped cluster whose data directories have session protocol 1. Its
// members have executed storedCommand.
func protocol1Cluster(t *testing.T, size int) *cluster {
	c := newCluster(t, size, nil)
	machine := batch.New(newLedger())
	machine.Apply(batch.Encode([]batch.Command{{}, storedCommand})) // The first command opens the session.
	require.Equal(t, 1, machine.SessionProtocol())
	require.Equal(t, "1", machine.CachedOutput(storedCommand.Session, storedCommand.Seq))

	state := paxos.State{Machine: machine.Snapshot()}
	for _, a := range c.first {
		state.Voters.Put(a, paxos.DiskID(a))
	}
	for _, a := range c.first {
		o := c.optionsOf(a)
		id := disk.Identity{Cluster: o.Cluster, Config: o.config().ID, Address: a, Disk: paxos.DiskID(a)}
		log, err := disk.Create(o.files, id)
		require.NoError(t, err)
		log.Append([]paxos.Write{paxos.Checkpointed{Slot: 1, First: 1, State: state}})
		require.NoError(t, log.Close())
	}
	return c
}

// awaitSwitch requires that all running members get session protocol 2 and one ID, and
// returns that.
func (c *cluster) awaitSwitch() (clusterID string) {
	ids := map[string]bool{}
	for a, m := range c.nodes {
		c.await(a, "session protocol 2", func(s Status) bool { return s.SessionProtocol == 2 && s.ClusterID != "" })
		clusterID = m.Status().ClusterID
		ids[clusterID] = true
	}
	require.Len(c.t, ids, 1)
	return clusterID
}

// Each member proposes the switch with a seed of its own, so several may be decided.
func TestMembersSwitchToSessionProtocol2Together(t *testing.T) {
	for _, loss := range []int{0, 10, 30} {
		synctest.Test(t, func(t *testing.T) {
			c := protocol1Cluster(t, 5)
			c.loss = loss
			for a := range paxos.NodeID(4) {
				c.start(a + 1)
			}
			id := c.awaitSwitch() // It does not wait for N5.

			for a := range paxos.NodeID(4) {
				c.kill(a + 1)
			}
			c.startAll()
			require.Equal(t, id, c.awaitSwitch(), "after a power failure, and with a member that missed the switch")

			for a, m := range c.nodes {
				output, err := m.Execute(await.Context(t), storedCommand)
				require.NoError(t, err, a)
				require.Equal(t, "1", output, "a retry in a stored session is not executed again")
				require.Empty(t, m.Status().Foreign, a)
			}
			require.Equal(t, "2", c.invoke(5, "anne"))
		})
	}
}

// Under protocol 1, a client can guess the session of a member, and make its commands fail.
func TestMembersLeaveTheirSessionsOfProtocol1(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := protocol1Cluster(t, 3)
		c.startAll()
		c.awaitSwitch()
		time.Sleep(time.Second)
		for a, m := range c.nodes {
			for session := range uint64(4) {
				_, _ = m.Execute(await.Context(t), batch.Command{Session: 1 + session, Seq: 1 << 63, Low: 1 << 63})
			}
			_, err := m.Invoke(await.Context(t), "ben")
			require.NoError(t, err, a)
		}
	})
}
