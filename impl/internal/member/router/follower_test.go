package router

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// longRun is well above all timeouts of a route.
const longRun = 30 * paxos.LeaderTimeout

// lose forwards a command that does not arrive at N2.
func (r *cluster) lose() *call.Call {
	c := r.submit(1, 0)
	r.ForwardQueued()
	r.flush()
	return c
}

func TestPromptlyServedCommandsCauseNoOtherMessages(t *testing.T) {
	r := newCluster(t, 2)
	s := r.run(longRun, func() { r.hear(2); r.serve(2); r.submit(1, 0) })
	require.Equal(t, seen{hops: slices.Repeat([]paxos.NodeID{2}, r.admissions)}, s)
	r.serve(2)
	require.Zero(t, r.run(longRun))
}

func TestQueueThatMovesIsNoFailure(t *testing.T) {
	const commands = 100
	r := newCluster(t, 2)
	for range commands {
		r.submit(1, 0)
	}
	s := r.run(commands*turnLength, func() { r.serve(2) })
	require.Len(t, s.hops, commands)
	require.Zero(t, s.probes+s.stalls)
	require.Positive(t, s.pings, "the window must learn that the link is not the cause")
	require.Less(t, s.pings, int(2*commands*turnLength/base.ProbeInterval), "each ping costs the leader a list")
	r.serve(2)
	require.Zero(t, r.run(longRun), "the leader owes nothing")
}

func TestOccasionalLossIsRepairedOnTheSameRoute(t *testing.T) {
	r := newCluster(t, 2)
	r.Window().SetPath(3, time.Minute, 0, 0) // so that the window needs no pings
	for range 4 {
		lost := r.lose()
		s := r.run(longRun/4, func() { r.hear(3); r.serve(2); r.serve(2); r.submit(1, 0) })
		require.Contains(t, r.delivered, lost)
		require.NotContains(t, s.hops, paxos.NodeID(3))
	}
}

func TestLeaderThatHoldsACommandIsReportedAsStalledButKeepsIt(t *testing.T) {
	for applyTime, isStalled := range map[time.Duration]bool{0: true, 2 * longRun: false} {
		r := newCluster(t, 2)
		r.applyTime = applyTime
		r.wait(time.Hour)
		r.lose()
		s := r.run(longRun)
		require.Equal(t, []paxos.NodeID{2}, s.hops)
		require.Equal(t, isStalled, s.stalls > 0)
		require.Less(t, s.stalls, int(2*longRun/paxos.InvokeRetransmit), "each report makes the node act")
		require.WithinDuration(t, r.env.Now, r.Stats().InLineAt, longRun/4)

		r.peer[2].losesCommands = true // its queue is full
		r.submit(1, 0)
		require.NotContains(t, r.run(longRun).hops, paxos.NodeID(3))
	}
}

func TestFollowerFallsSilentOnceItsClientsHaveGivenUp(t *testing.T) {
	r := newCluster(t, 2)
	c := r.submit(1, 0)
	r.run(paxos.InvokeRetransmit)
	r.Cancel(c)
	r.HandleResponse(&peermsg.Response{ID: c.ID, Answer: batch.Answer{Status: batch.Withdrawn}})
	r.run(longRun)
	require.Zero(t, r.run(longRun))
}

func TestCommandsReturnFromARelayThatServesThem(t *testing.T) {
	r := newCluster(t, 2)
	r.peer[2].isDown = true
	r.submit(1, 0)
	require.Equal(t, []paxos.NodeID{2, 3}, r.run(longRun).hops)
	require.Zero(t, r.Stats().InLineAt, "the leader may not have the command")

	r.peer[2].isDown = false
	require.Contains(t, r.run(longRun, func() { r.serve(2); r.serve(3); r.submit(1, 0) }).hops, paxos.NodeID(2))
}

func TestOnlyMembersAndTheLeaderAreTried(t *testing.T) {
	r := newCluster(t, 2)
	r.members = paxos.AddressesOf(1, 4) // this member lags, and does not know that N2 has joined
	r.peer[2].losesCommands, r.peer[4].losesCommands = true, true
	r.submit(1, 0)
	var hops []paxos.NodeID
	for i := 0; !r.SuspectsLeader(); i++ {
		require.Less(t, i, 1000)
		hops = append(hops, r.run(turnLength).hops...)
	}
	require.Equal(t, []paxos.NodeID{2, 4, 2}, slices.Compact(hops))
	require.Zero(t, r.Stats().InLineAt)
}

func TestLeaderIsSuspectedUntilItResponds(t *testing.T) {
	for _, responds := range []bool{false, true} {
		r := newCluster(t, 2)
		r.members, r.peer[2].losesCommands = paxos.AddressesOf(1, 2), true
		c := r.submit(1, 0)
		r.run(longRun * 2 / 3)
		if responds {
			r.HandleResponse(&peermsg.Response{ID: c.ID})
		}
		require.Equal(t, !responds, r.SuspectsLeader())
	}
}

func TestCommandIsRepeatedOnceForTwoListsThatLackIt(t *testing.T) {
	r := newCluster(t, 2)
	r.lose()
	for range 2 {
		r.wait(time.Millisecond)
		r.RepeatLost(2, r.env.Now, nil)
	}
	require.Len(t, r.run(turnLength).hops, 1)
}

func TestMemberRelaysOnlyToAConfirmedLeaderAndWithinItsLimit(t *testing.T) {
	for name, test := range map[string]struct {
		leader, confirmed paxos.NodeID
		own               int
		relays            bool
	}{
		"a confirmed leader": {2, 2, 0, true},
		"no leader":          {0, 0, 0, false},
		"another leader":     {2, 4, 0, false},
		"the sender leads":   {3, 3, 0, false},
		"a full queue":       {2, 2, 2, false},
	} {
		r := newCluster(t, test.leader)
		r.env.Limits.Queue.Calls = 2
		for range test.own {
			r.submit(1, 0)
		}
		r.accept(3, 7, test.confirmed)
		require.Equal(t, test.relays, r.HoldsForwarded(3), name)
		if test.relays {
			r.run(turnLength)
			r.serve(2)
			require.Equal(t, []*peermsg.Response{{ID: 7}}, sent[*peermsg.Response](r))
		}
	}
}

func TestCommandIsNotOverdueWithinItsRoundTrip(t *testing.T) {
	const roundTrip = paxos.LeaderTimeout
	r := newCluster(t, 2)
	number := peermsg.UrgentPing | r.monitor.PingNumber()
	r.wait(roundTrip)
	r.monitor.HandleCondition(2, peermsg.PongCondition{Number: number})
	r.submit(1, 0)
	require.Equal(t, seen{hops: []paxos.NodeID{2}}, r.run(roundTrip))
}

func TestResponseEndsTheWaitForTheLeader(t *testing.T) {
	r := newCluster(t, 2)
	r.submit(1, 0)
	r.run(paxos.InvokeRetransmit / 2)
	r.serve(2)
	require.Zero(t, r.run(longRun))
}

func TestImpatientClientsLeaveALeaderThatLosesTheirCommands(t *testing.T) {
	r := newCluster(t, 2)
	r.peer[2].losesCommands = true
	var hops []paxos.NodeID
	for range 30 {
		c := r.submit(1, 0)
		hops = append(hops, r.run(turnLength).hops...)
		r.Cancel(c)
		r.run(paxos.LeaderTimeout)
	}
	require.Contains(t, hops, paxos.NodeID(3))
}
