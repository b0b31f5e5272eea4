package router

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestLeaderHoldsEachPeersCommandsOnceAndUpToItsCredit(t *testing.T) {
	r := newRouterTest(1, 5)
	credit := uint64(r.env.Limits.Queue.Bytes / membertest.MaxCommand)
	command := batch.Command{Input: strings.Repeat("x", membertest.MaxCommand)}
	for _, peer := range []paxos.NodeID{2, 3} {
		for i := range uint64(200) {
			r.Accept(peer, &peermsg.Command{ID: i / 2, Command: command}, 1)
		}
		require.Equal(t, peermsg.IDRanges{0, credit}, r.HeldFor(peer))
	}
	require.Len(t, r.queued, 2*int(credit))

	proposed := r.TakeBatch(nil, base.LargeMessage)
	require.True(t, r.HeldFor(2).Has(0))
	r.Complete(proposed[0], batch.Answer{})
	require.Equal(t, peermsg.IDRanges{1, credit}, r.HeldFor(2))

	r.Redirect(3)
	r.Accept(2, &peermsg.Command{}, 0)
	require.Empty(t, r.HeldFor(2), "it knows no leader")
	require.False(t, r.HasQueued())
}

func TestCommandIsRepeatedOnlyIfALaterListLacksIt(t *testing.T) {
	r := newRouterTest(2, 5)
	held := peermsg.IDRanges{}.With(r.invoke("held").ID)
	lost := r.invoke("lost")
	r.forward(t)
	r.RepeatLost(2, r.env.Now, held)
	require.Empty(t, r.forward(t))

	r.env.Now = r.env.Now.Add(paxos.LeaderTimeout)
	r.RepeatLost(2, r.env.Now, held)
	require.Equal(t, []batch.Command{lost.Command}, r.forward(t))
	r.RepeatLost(2, r.env.Now, held)
	require.Empty(t, r.forward(t), "the list is older than the second copy")
}

func TestRelayedCommandsLeaveTheLimitToClients(t *testing.T) {
	r := newRouterTest(2, 5)
	command := batch.Command{Input: strings.Repeat("x", membertest.MaxCommand)}
	for id := range uint64(r.env.Limits.Queue.Bytes / membertest.MaxCommand) {
		r.Accept(3, &peermsg.Command{ID: id, Command: command}, 2)
	}
	require.True(t, r.invoke("anne").IsPending())
	r.Complete(r.queued[0], batch.Answer{})
	require.Equal(t, base.Usage{Calls: 1, Bytes: len("anne")}, r.own.local())
}
