package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/reads"
	"multipaxos/internal/testutil/await"
)

func TestThriftyReadsAskOnlyTheLastQuorum(t *testing.T) {
	o, network := newTestOutbox()
	r := &reads.Hedger{env: o.env, outbox: o}
	start := func(slot paxos.Slot) (asked []paxos.NodeID) {
		r.Start(r.id+1, slot)
		for _, peer := range []paxos.NodeID{2, 3} {
			if !r.Withhold(peer, paxos.Ask{Number: r.id}) {
				asked = append(asked, peer)
			}
		}
		return asked
	}
	finish := func(first, late paxos.NodeID) {
		r.ObserveMessage(late, paxos.Told{Number: r.id - 1})
		r.ObserveMessage(r.env.Self, paxos.Told{Number: r.id})
		r.ObserveMessage(first, paxos.Told{Number: r.id})
		r.Complete(r.id)
		r.ObserveMessage(late, paxos.Told{Number: r.id})
	}
	idle := r.env.Now.Add(time.Hour)

	require.Equal(t, []paxos.NodeID{2, 3}, start(5))
	finish(3, 2)
	require.Equal(t, []paxos.NodeID{3}, start(5))
	require.False(t, r.Withhold(2, paxos.Told{Number: r.id}))
	finish(3, 2)
	require.Equal(t, idle, r.NextDeadline(idle))

	require.Equal(t, []paxos.NodeID{3}, start(5))
	r.Tick()
	require.Empty(t, network.drain(t, o))
	r.env.Now = r.NextDeadline(idle)
	r.Tick()
	require.Equal(t, []input{{from: 1, message: paxos.Ask{Number: r.id}}}, network.drain(t, o))
	require.False(t, r.Withhold(2, paxos.Ask{Number: r.id}), "a retransmission")
	finish(2, 3)

	require.Equal(t, []paxos.NodeID{2}, start(5))
	finish(2, 3)
	require.Equal(t, []paxos.NodeID{2, 3}, start(6), "after a write")
	r.ObserveMessage(2, paxos.Told{Number: r.id})
	require.Equal(t, []paxos.NodeID{2, 3}, start(6), "after a read that did not complete")
}

func TestFailedPeerDelaysOneReadByTheHedgeDelay(t *testing.T) {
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
		require.Equal(t, m.core.env.Scaled(hedgeDelay), read())
		require.Zero(t, read())
	})
}
