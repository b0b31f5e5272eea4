package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/leadership"
	"multipaxos/internal/member/peermsg"
)

func TestWindowedMinForgetsOldSamples(t *testing.T) {
	var w base.WindowedMin
	require.Zero(t, w.Get())
	var got []time.Duration
	for _, sample := range []time.Duration{5, 3, 4, 9, 8, 7, 9, 0} {
		w.Add(sample, 3)
		got = append(got, w.Get())
	}
	require.Equal(t, []time.Duration{5, 3, 3, 3, 3, 7, 7, 1}, got)
}

// A latencyTest has the tracker of N1, in a cluster of three.
type latencyTest struct{ *leadership.LatencyTracker }

var threeMembers = paxos.AddressesOf(1, 2, 3)

func newLatencyTest(fsync time.Duration) latencyTest {
	o, _ := newTestOutbox()
	l := latencyTest{&leadership.LatencyTracker{env: o.env, peers: newTestMonitor(o)}}
	l.RecordFsync(fsync)
	return l
}

// round compares the latencies, and has the given peers respond after a millisecond.
func (l latencyTest) round(t *testing.T, leading bool, peers map[paxos.NodeID]peermsg.Latency) (faster paxos.NodeID) {
	l.env.Now = l.env.Now.Add(base.GreetingInterval)
	faster = l.tick(threeMembers, leading)
	l.env.Now = l.env.Now.Add(time.Millisecond)
	require.Zero(t, l.tick(threeMembers, leading))
	for from, latency := range peers {
		l.peers.HandlePong(from, l.env.Now.Add(-time.Millisecond), peermsg.Pong{latency: latency})
	}
	return faster
}

func TestCommitLatencyIsThatOfTheFastestMajority(t *testing.T) {
	const ms = time.Millisecond
	l := newLatencyTest(5 * ms)
	for _, test := range []struct {
		peers   map[paxos.NodeID]peermsg.Latency
		commit  time.Duration
		fastest paxos.NodeID
	}{
		{nil, 0, 0},
		{map[paxos.NodeID]peermsg.Latency{2: {20 * ms, 30 * ms}, 3: {10 * ms, 20 * ms}}, 11 * ms, 3},
		{map[paxos.NodeID]peermsg.Latency{2: {ms, 0}, 3: {ms, 20 * ms}}, 5 * ms, 3},
		{map[paxos.NodeID]peermsg.Latency{2: {20 * ms, 30 * ms}, 3: {10 * ms, 0}}, 11 * ms, 2},
		{map[paxos.NodeID]peermsg.Latency{3: {30 * ms, 40 * ms}}, 21 * ms, 2}, // one missed ping is excused
		{map[paxos.NodeID]peermsg.Latency{3: {30 * ms, 40 * ms}}, 31 * ms, 3},
	} {
		l.round(t, false, test.peers)
		require.Equal(t, peermsg.Latency{5 * ms, test.commit}, l.LocalLatency(threeMembers, 0), test)
		require.Equal(t, test.fastest, l.fastestPeer(threeMembers), test)
	}
}

func TestOnlyAPersistentlySlowLeaderStepsAside(t *testing.T) {
	for _, test := range []struct {
		leading       bool
		local, remote time.Duration
		want          []int // the rounds in which it steps aside
	}{
		{true, slowLeaderFloor, slowLeaderFloor / slowLeaderFactor, []int{slowLeaderRounds, 2 * slowLeaderRounds}},
		{false, slowLeaderFloor, slowLeaderFloor / slowLeaderFactor, nil},
		{true, slowLeaderFloor - 1, 1, nil},
		{true, slowLeaderFloor, slowLeaderFloor/slowLeaderFactor + 1, nil},
		{true, slowLeaderFloor, 0, nil},
	} {
		l := newLatencyTest(test.local)
		var got []int
		for round := range 3 * slowLeaderRounds {
			if l.round(t, test.leading, map[paxos.NodeID]peermsg.Latency{3: {1, test.remote}}) == 3 {
				got = append(got, round)
			}
		}
		require.Equal(t, test.want, got, test)
	}
}

func TestLagIsTheTimeToReachAHeartbeatsSlot(t *testing.T) {
	var l lagTracker
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	const limit = 5 * time.Second
	l.observeHeartbeat(at(0), 10)
	require.False(t, l.isSmall(at(0), limit), "nothing is measured yet")
	l.observeHeartbeat(at(4), 20)
	l.observeApplied(at(5), 10)
	require.False(t, l.isSmall(at(5), limit))
	l.observeHeartbeat(at(6), 30)
	l.observeApplied(at(7), 29)
	require.False(t, l.isSmall(at(7), limit))
	l.observeApplied(at(8), 30)
	require.True(t, l.isSmall(at(100), limit))
	l.observeHeartbeat(at(100), 40)
	require.True(t, l.isSmall(at(104), limit))
	require.False(t, l.isSmall(at(105), limit))
}

func TestLeaderWithASlowDiskOrLinkMakesWay(t *testing.T) {
	for name, slowDown := range map[string]func(*cluster){
		"disk": func(c *cluster) { c.disks[1].slow.Store(int64(19 * time.Millisecond)) },
		"link": func(c *cluster) { c.slowDown(1, 10*time.Millisecond, 1e9) },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, nil)
			slowDown(c)
			before := c.longestWrite(2, 0, func() { time.Sleep(2 * time.Second) })
			c.longestWrite(2, 0, func() { time.Sleep(8 * time.Second) })
			after := c.longestWrite(2, 0, func() { time.Sleep(2 * time.Second) })
			t.Logf("slow %s: a write takes up to %v, and %v after the transfer", name, before, after)
			require.Less(t, after, before/slowLeaderFactor)
		})
	}
}
