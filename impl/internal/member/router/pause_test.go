package router

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Otherwise the follower falls ever further behind, and its callers starve.
func TestLeaderPausesForAFollowerThatLagsBecauseOfItsOutputs(t *testing.T) {
	const majorityQueue, followerQueue = 200 * time.Millisecond, 600 * time.Millisecond
	for _, output := range []string{"", strings.Repeat("x", 100_000)} {
		r := newRouterTest(1, 5)
		r.Accept(3, &peermsg.Command{ID: 7, Command: batch.Command{Input: "x"}}, 1)
		r.Complete(r.TakeBatch(nil, base.LargeMessage)[0], batch.Answer{Output: output})
		for peer, queue := range map[paxos.NodeID]time.Duration{2: majorityQueue, 3: followerQueue} {
			r.outbox.ObserveVersion(&peermsg.Part{From: peer, Message: &peermsg.Greeting{Version: peermsg.Version}})
			r.outbox.SendMessage(peer, membertest.AcceptOfSize(1, base.LargeMessage), nil)
			r.outbox.Flush()
			r.peers.HandleLatency(peer, peermsg.PongLatency{Number: peermsg.UrgentPing | r.peers.PingNumber()})
			r.outbox.MarkDrained(peer, r.env.Now.Add(-queue))
		}
		r.ObservePeers(membertest.ThreeMembers, 0)

		var inFlight [call.NumTracks]int
		require.Equal(t, output == "", r.MayPropose(false, 0, inFlight))
		r.env.Now = r.env.Now.Add(time.Minute)
		require.True(t, r.MayPropose(false, 0, inFlight))
	}
}
