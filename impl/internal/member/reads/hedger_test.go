package reads

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestThriftyReadsAskOnlyTheLastQuorum(t *testing.T) {
	env, network := membertest.Env(), &membertest.Network{}
	o := outbox.New(env, outbox.Config{Network: network, MaxFrame: math.MaxInt})
	r := NewHedger(env, func(to paxos.NodeID, ask paxos.Message) { o.SendMessage(to, ask, nil) })
	start := func(slot paxos.Slot) (asked []paxos.NodeID) {
		r.Start(r.id+1, slot)
		for _, peer := range []paxos.NodeID{2, 3} {
			if r.Withholds(peer, paxos.Ask{Number: r.id}) {
				r.AskLater(peer)
			} else {
				asked = append(asked, peer)
			}
		}
		return asked
	}
	finish := func(first, late paxos.NodeID) {
		r.ObserveMessage(late, paxos.Told{Number: r.id - 1})
		r.ObserveMessage(env.Self, paxos.Told{Number: r.id})
		r.ObserveMessage(first, paxos.Told{Number: r.id})
		r.Complete(r.id)
		r.ObserveMessage(late, paxos.Told{Number: r.id})
	}
	idle := env.Now.Add(time.Hour)

	require.Equal(t, []paxos.NodeID{2, 3}, start(5))
	finish(3, 2)
	require.Equal(t, []paxos.NodeID{3}, start(5))
	require.False(t, r.Withholds(2, paxos.Told{Number: r.id}))
	finish(3, 2)
	require.Equal(t, idle, r.NextDeadline(idle))

	require.Equal(t, []paxos.NodeID{3}, start(5))
	r.Tick()
	require.Empty(t, network.Drain(t, o))
	env.Now = r.NextDeadline(idle)
	r.Tick()
	require.Equal(t, []peermsg.Part{{From: 1, Paxos: paxos.Ask{Number: r.id}}}, network.Drain(t, o))
	require.False(t, r.Withholds(2, paxos.Ask{Number: r.id}), "a retransmission")
	finish(2, 3)

	require.Equal(t, []paxos.NodeID{2}, start(5))
	finish(2, 3)
	require.Equal(t, []paxos.NodeID{2, 3}, start(6), "after a write")
	r.ObserveMessage(2, paxos.Told{Number: r.id})
	require.Equal(t, []paxos.NodeID{2, 3}, start(6), "after a read that did not complete")
}

func TestHedgerDelaysOnlyTheCurrentRead(t *testing.T) {
	env := membertest.Env()
	h := NewHedger(env, func(paxos.NodeID, paxos.Message) { t.Error("a peer is asked twice") })
	h.Start(7, 1)
	h.ObserveMessage(2, paxos.Told{Number: 7})
	h.Complete(7)
	h.Start(8, 1)
	require.True(t, h.Withholds(3, paxos.Ask{Number: 8}))
	h.AskLater(3)
	require.False(t, h.Withholds(3, paxos.Ask{Number: 9}), "a round ahead is sent only once")

	h.Start(9, 1)
	env.Now = env.Now.Add(time.Minute)
	h.Tick()
}
