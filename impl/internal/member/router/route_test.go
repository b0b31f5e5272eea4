package router

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A routeTest has the router of N1 in a cluster of five that N2 leads.
type routeTest struct {
	*routerTest
	reachable paxos.Addresses // the peers that answer pings
	holding   paxos.Addresses // those that keep commands
}

func newRouteTest(reachable, holding paxos.Addresses) *routeTest {
	return &routeTest{newRouterTest(2, 5), reachable, holding}
}

// run lets time pass, and returns the next hops in order.
func (r *routeTest) run(t *testing.T, d time.Duration) (hops []paxos.NodeID) {
	hops = append(hops, r.route.hop)
	for end := r.env.Now.Add(d); r.env.Now.Before(end); r.env.Now = r.env.Now.Add(paxos.FollowInterval) {
		number := peermsg.UrgentPing | r.monitor.PingNumber()
		for _, a := range r.reachable.List() {
			r.monitor.HandleCondition(a, peermsg.PongCondition{Number: number})
		}
		var held peermsg.IDRanges
		for _, c := range r.Calls() {
			if r.holding.Has(r.route.hop) {
				held = held.With(c.ID)
			}
		}
		if r.reachable.Has(r.route.hop) {
			r.RepeatLost(r.route.hop, r.env.Now, held)
		}
		r.forward(t)

		r.WatchForwarded(func() paxos.Addresses { return paxos.AddressesOf(1, 2, 3, 4, 5) }, 0)
		r.forward(t)
		if r.route.hop != hops[len(hops)-1] {
			hops = append(hops, r.route.hop)
		}
	}
	return hops
}

func TestCommandsFindTheMemberThatRelays(t *testing.T) {
	r := newRouteTest(paxos.AddressesOf(4, 5), paxos.AddressesOf(5))
	r.invoke("anne")
	require.Equal(t, []paxos.NodeID{2, 4, 5}, r.run(t, 3*paxos.LeaderTimeout))
	require.Equal(t, []paxos.NodeID{5}, r.run(t, 100*paxos.LeaderTimeout))
	require.False(t, r.SuspectsLeader())

	r.reachable = r.reachable.With(2)
	r.holding = r.holding.With(2)
	require.Equal(t, []paxos.NodeID{5, 2}, r.run(t, paxos.LeaderTimeout))
}

func TestSlowLeaderKeepsItsCommands(t *testing.T) {
	r := newRouteTest(paxos.AddressesOf(2, 3, 4, 5), paxos.AddressesOf(2))
	r.invoke("anne")
	require.Equal(t, []paxos.NodeID{2}, r.run(t, 100*paxos.LeaderTimeout))
}

func TestLeaderThatAnswersPingsLateKeepsItsCommands(t *testing.T) {
	r := newRouteTest(paxos.AddressesOf(3), paxos.AddressesOf(2))
	r.invoke("anne")
	var pings []uint64
	for i := range 40 {
		pings = append(pings, peermsg.UrgentPing|r.monitor.PingNumber())
		if i%2 == 0 { // it falls ever further behind
			r.monitor.HandleCondition(2, peermsg.PongCondition{Number: pings[i/2]})
		}
		require.Equal(t, []paxos.NodeID{2}, r.run(t, paxos.LeaderTimeout/2))
	}
}

func TestClientsWithShortTimeoutsFindARoute(t *testing.T) {
	r := newRouteTest(paxos.AddressesOf(3), paxos.AddressesOf(3))
	for range 4 {
		c := r.invoke("anne")
		r.run(t, paxos.InvokeRetransmit)
		r.Cancel(c)
	}
	require.EqualValues(t, 3, r.route.hop)
}

func TestLeaderIsSuspectedOnceEveryRouteHasFailed(t *testing.T) {
	r := newRouteTest(paxos.AddressesOf(2, 3), 0)
	r.invoke("anne")
	require.Equal(t, []paxos.NodeID{2, 3}, r.run(t, 2*paxos.LeaderTimeout))
	require.False(t, r.SuspectsLeader())
	require.Equal(t, []paxos.NodeID{3, 2}, r.run(t, paxos.LeaderTimeout))
	require.True(t, r.SuspectsLeader())
	require.False(t, r.SuspectsLeader())
}

func TestWaitDatesFromTheLastResponse(t *testing.T) {
	r := newRouterTest(2, 5)
	began := r.env.Now
	first := r.invoke("anne")
	r.env.Now = began.Add(time.Second)
	r.HandleResponse(&peermsg.Response{ID: r.invoke("bob").ID})
	require.Equal(t, r.env.Now, r.Stats().WaitingSince, "a member that serves its own calls is not stalled")

	r.env.Now = began.Add(2 * time.Second)
	third := r.invoke("carl")
	r.Cancel(first)
	require.Equal(t, began.Add(time.Second), r.Stats().WaitingSince, "a cancellation is no progress")
	r.Cancel(third)
	require.Zero(t, r.Stats().WaitingSince)
}

func TestHopThatGetsNoBulkDataIsLeft(t *testing.T) {
	r := newRouteTest(paxos.AddressesOf(3), paxos.AddressesOf(3))
	r.invoke("anne")
	for range 16 {
		r.monitor.HandleCondition(2, peermsg.PongCondition{Number: peermsg.UrgentPing | r.monitor.PingNumber(),
			Condition: peermsg.Condition{BulkSilent: true}})
		r.run(t, paxos.FollowInterval)
	}
	require.EqualValues(t, 3, r.route.hop)
}

func TestLateProbeGetsItsTime(t *testing.T) {
	r := newRouteTest(paxos.AddressesOf(2, 3), paxos.AddressesOf(2, 3))
	r.invoke("anne")
	r.run(t, paxos.FollowInterval)

	r.reachable = paxos.AddressesOf(3)
	r.env.Now = r.env.Now.Add(2 * hopTimeout) // one long turn
	require.Equal(t, []paxos.NodeID{2}, r.run(t, paxos.LeaderTimeout))
	require.Equal(t, []paxos.NodeID{2, 3}, r.run(t, paxos.LeaderTimeout))
}
