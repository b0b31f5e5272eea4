package router

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestLossIsRepairedWithALeaderThatSendsNoList(t *testing.T) {
	r := newCluster(t, 2)
	r.peer[2] = fakePeer{sendsNoList: true, losesCommands: true}
	c := r.submit(1, 0)
	require.Less(t, r.run(longRun).markers, int(2*longRun/paxos.InvokeRetransmit), "each takes a slot")
	r.peer[2].losesCommands = false
	r.run(longRun, func() { r.serve(2); r.serve(3) })
	require.Contains(t, r.delivered, c)
}

func TestMarkerDoesNotOverruleALaterList(t *testing.T) {
	r := newCluster(t, 2)
	c := r.lose()
	r.wait(longRun)
	marker := peermsg.Marker(r.peers.PingNumber())
	r.wait(turnLength)
	r.RepeatLost(2, r.env.Now, peermsg.IDRanges{}.With(c.ID))
	r.HandleResponse(&peermsg.Response{ID: marker.ID})
	require.False(t, r.HasQueued())
}

func TestSilentOlderLeaderIsLeftUnlessTheLinkMayExplainIt(t *testing.T) {
	for size, want := range map[int][]paxos.NodeID{1: {2, 3}, membertest.MaxCommand: {2}} {
		r := newCluster(t, 2)
		r.peer[2] = fakePeer{sendsNoList: true, sendsNoCondition: true, losesCommands: true}
		r.submit(size, 0)
		require.ElementsMatch(t, want, slices.Compact(slices.Sorted(slices.Values(r.run(longRun).hops))))
	}
}

func TestOlderLeaderIsKeptWhileItsQueueMoves(t *testing.T) {
	const commands = 200
	r := newCluster(t, 2)
	r.peer[2] = fakePeer{sendsNoList: true, sendsNoCondition: true}
	for range commands {
		r.submit(1, 0)
	}
	require.Len(t, r.run(commands*turnLength, func() { r.hear(3); r.serve(2) }).hops, commands)
}

// An older release would execute the whole surplus, long after its callers have given up.
func TestSurplusStaysAtTheFollowerIfItsRouteHasAnOlderRelease(t *testing.T) {
	const commands = 20
	for older, isOnRoute := range map[paxos.NodeID]bool{2: true, 3: true, 4: false} {
		r := newCluster(t, 2)
		r.peer[older].sendsNoCondition = true
		r.hear(2)
		r.peer[2].isDown = true
		r.submit(4*base.LargeMessage, 0)
		require.Equal(t, []paxos.NodeID{2, 3}, r.run(longRun).hops)
		r.ObservePeers(r.members, 0)
		r.Window().ObserveApplied(1, time.Second)
		for range commands {
			r.submit(1, 0)
		}
		require.Equal(t, isOnRoute, r.admissions < commands, older)
	}
}
