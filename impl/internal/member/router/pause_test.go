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

// Without a pause, the follower falls ever further behind, and its callers starve.
func TestLeaderPausesForAFollowerThatLagsBecauseOfItsOutputs(t *testing.T) {
	const majorityQueue, followerQueue = 200 * time.Millisecond, 600 * time.Millisecond
	for _, output := range []string{"", strings.Repeat("x", 100_000)} {
		r := newRouterTest(1, 5)
		r.Accept(3, &peermsg.Command{ID: 7, Command: batch.Command{Input: "x"}}, 1)
		r.Complete(r.TakeBatch(nil, base.LargeMessage)[0], batch.Answer{Output: output})
		for peer, queue := range map[paxos.NodeID]time.Duration{2: majorityQueue, 3: followerQueue} {
			r.outbox.SendMessage(peer, membertest.AcceptOfSize(1, base.LargeMessage), nil)
			r.outbox.Flush()
			r.monitor.HandleLatency(peer, peermsg.PongLatency{Number: peermsg.UrgentPing | r.monitor.PingNumber()})
			r.outbox.MarkDrained(peer, r.env.Now.Add(-queue))
		}
		r.ObservePeers(membertest.ThreeMembers, 0)

		var inFlight [call.NumTracks]int
		require.Equal(t, output == "", r.MayPropose(false, 0, inFlight))
		r.env.Now = r.env.Now.Add(time.Minute)
		require.True(t, r.MayPropose(false, 0, inFlight))
	}
}

const shortQueue, longQueue = 200 * time.Millisecond, 600 * time.Millisecond

// execute has the leader serve a command of N2.
func (r *cluster) execute(input, output int) {
	r.Accept(2, &peermsg.Command{ID: 7, Command: commandOf(input)}, 1)
	r.Complete(r.propose()[0], batch.Answer{Output: filler[:output]})
}

// load puts data on the link to a peer, and has an earlier ping return after the given time.
func (r *cluster) load(peer paxos.NodeID, queue time.Duration) {
	r.outbox.SendMessage(peer, membertest.AcceptOfSize(paxos.Slot(1+r.frames), 1), nil)
	r.flush()
	r.hear(peer)
	r.outbox.MarkDrained(peer, r.env.Now.Add(-queue))
}

// pause returns for how long the leader proposes nothing, if N3 has a short queue.
func (r *cluster) pause() time.Duration {
	r.load(3, shortQueue)
	r.ObservePeers(r.members, 0)
	if r.MayPropose(false, 0, [call.NumTracks]int{}) {
		return 0
	}
	return r.NextDeadline(r.env.Now.Add(time.Hour)).Sub(r.env.Now)
}

func TestPauseEndsOnTimeAndIsRepeatedOnlyForNewOutputs(t *testing.T) {
	r := newCluster(t, 1)
	pauseFor := func(input, output int) time.Duration {
		r.execute(input, output)
		r.load(2, longQueue)
		return r.pause()
	}
	require.Positive(t, pauseFor(100_000, 100_000))
	r.wait(time.Minute)
	require.Zero(t, pauseFor(1, 0))
	r.wait(time.Minute)
	pause := pauseFor(1, 100)
	require.True(t, 0 < pause && pause < 2*paxos.LeaderTimeout, pause)
	r.wait(pause)
	require.Zero(t, pauseFor(1, 100), "the lag was measured before the pause")
}

func TestLeaderDoesNotPauseInVain(t *testing.T) {
	for name, prepare := range map[string]func(*cluster){
		"no load control": func(r *cluster) { r.execute(1, 100); r.load(2, longQueue); r.env.NoLoadControl = true },
		"noise":           func(r *cluster) { r.execute(1, 100); r.load(2, shortQueue+time.Millisecond) },
		"an old lag":      func(r *cluster) { r.execute(1, 100); r.load(2, longQueue); r.wait(time.Minute) },
		"an idle link":    func(r *cluster) { r.execute(1, 1); r.outbox.MarkDrained(2, r.env.Now.Add(-longQueue)) },
		"a small output before a quiet night": func(r *cluster) {
			r.execute(10_000, 50)
			for range 100 {
				r.pause()
				r.wait(time.Minute)
			}
			r.load(2, longQueue)
		},
	} {
		r := newCluster(t, 1)
		prepare(r)
		require.Zero(t, r.pause(), name)
	}
}

// A slow minority must not narrow the leader's window.
func TestLeadersWindowFollowsTheLinkThatCompletesAMajority(t *testing.T) {
	links := func(queues ...time.Duration) time.Duration {
		r := newCluster(t, 1)
		for i, queue := range queues {
			r.load(paxos.NodeID(2+i), queue)
		}
		r.ObservePeers(r.members, 0)
		links := r.Window().Links()
		r.ObservePeers(paxos.AddressesOf(1), 0)
		require.Zero(t, r.Window().Links(), "a sole member needs no link")
		return links
	}
	require.Positive(t, links(shortQueue))
	require.Equal(t, links(shortQueue), links(longQueue, shortQueue))
}
