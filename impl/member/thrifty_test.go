package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func TestThriftyReadsAskOnlyTheLastQuorum(t *testing.T) {
	o, network := newTestOutbox()
	r := &thriftyReads{nodeContext: o.nodeContext, outbox: o}
	start := func(slot paxos.Slot) (asked []paxos.Address) {
		r.start(r.id+1, slot)
		for _, peer := range []paxos.Address{2, 3} {
			if !r.withhold(peer, paxos.Ask{Number: r.id}) {
				asked = append(asked, peer)
			}
		}
		return asked
	}
	finish := func(first, late paxos.Address) {
		r.observeMessage(late, paxos.Told{Number: r.id - 1})
		r.observeMessage(r.self, paxos.Told{Number: r.id})
		r.observeMessage(first, paxos.Told{Number: r.id})
		r.complete(r.id)
		r.observeMessage(late, paxos.Told{Number: r.id})
	}
	idle := r.now.Add(time.Hour)

	require.Equal(t, []paxos.Address{2, 3}, start(5))
	finish(3, 2)
	require.Equal(t, []paxos.Address{3}, start(5))
	require.False(t, r.withhold(2, paxos.Told{Number: r.id}))
	finish(3, 2)
	require.Equal(t, idle, r.nextDeadline(idle))

	require.Equal(t, []paxos.Address{3}, start(5))
	r.tick()
	require.Empty(t, network.drain(t, o))
	r.now = r.nextDeadline(idle)
	r.tick()
	require.Equal(t, []input{{from: 1, message: paxos.Ask{Number: r.id}}}, network.drain(t, o))
	require.False(t, r.withhold(2, paxos.Ask{Number: r.id}), "a retransmission")
	finish(2, 3)

	require.Equal(t, []paxos.Address{2}, start(5))
	finish(2, 3)
	require.Equal(t, []paxos.Address{2, 3}, start(6), "after a write")
	r.observeMessage(2, paxos.Told{Number: r.id})
	require.Equal(t, []paxos.Address{2, 3}, start(6), "after a read that did not complete")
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
		require.Equal(t, m.core.scaled(hedgeDelay), read())
		require.Zero(t, read())
	})
}
