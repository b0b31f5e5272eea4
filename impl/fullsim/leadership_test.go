package fullsim

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
)

// startUnderLoad returns a cluster that has run under load for three seconds.
func startUnderLoad(o Options) *world {
	o.Commands, o.LeaderTimeout = 1<<30, max(200*time.Millisecond, 10*o.Delay)
	w := newWorld(o.withDefaults())
	w.steady = true
	w.begin()
	w.runUntil(3 * time.Second)
	return w
}

// leader returns the first node that claims to lead, or nil.
func (w *world) leader() *node {
	for _, n := range w.nodes {
		if n.running() && n.server.member.Status().Leads {
			return n
		}
	}
	return nil
}

// TestLeadershipTransferKeepsServing makes each node the leader in turn. Some client must get a
// response within any two round trips, even while clients read: a read can wait for slots in which
// only the previous leader has voted.
func TestLeadershipTransferKeepsServing(t *testing.T) {
	for _, delay := range []time.Duration{10 * time.Millisecond, 50 * time.Millisecond} {
		for _, readers := range []int{0, 3} {
			w := startUnderLoad(Options{Clients: 60, Pause: 3 * delay, Delay: delay, SyncTime: 100 * time.Microsecond})
			for i := range readers * len(w.nodes) {
				w.addReader(w.nodes[i%len(w.nodes)])
			}
			w.runUntil(4 * time.Second)
			w.stats.Silence = 0
			for i := range 12 {
				var results []error
				to := w.nodes[(i+1)%3]
				via := w.nodes[i/3%3] // the leader, or another node
				w.goDo(func() {
					results = append(results, via.call("HandOver", never, func(ctx context.Context, m *member.Member) error {
						return m.HandOver(ctx, to.id)
					}))
				})
				w.runUntil(w.now + 20*delay + time.Duration(i)*time.Millisecond)
				require.Nil(t, w.violation)
				require.Equal(t, to.id, w.leader().id)
				require.Equal(t, []error{nil}, results)
			}
			t.Logf("%v one way, %d readers a node: the longest time without a response was %v", delay,
				readers, w.stats.Silence)
			require.Less(t, w.stats.Silence, 4*delay*11/10)
			w.end()
		}
	}
}

// TestLongSlowLeaderTransfersLeadership slows the leader's disk or links.
func TestLongSlowLeaderTransfersLeadership(t *testing.T) {
	for name, slow := range map[string]func(n *node){
		"disk":  func(n *node) { n.disk.slowUntil = time.Hour },
		"links": func(n *node) { n.extraDelay = 20 * time.Millisecond },
	} {
		t.Run(name, func(t *testing.T) {
			w := startUnderLoad(Options{Clients: 3, Pause: 10 * time.Millisecond, Delay: 100 * time.Microsecond,
				SyncTime: time.Millisecond})
			first := w.leader()
			w.runUntil(20 * time.Second)
			require.Equal(t, first.id, w.leader().id, "the leader changed, although all nodes are equally fast")
			slow(first)
			w.runUntil(30 * time.Second)
			second := w.leader()
			require.NotEqual(t, first.id, second.id)
			w.runUntil(60 * time.Second)
			require.Equal(t, second.id, w.leader().id)
			require.Nil(t, w.violation)
			w.end()
		})
	}
}

// TestLongFailoverAmidLargeCommands checks that no client waits longer than an election takes,
// whatever size other commands have: a follower may forward commands to a node just before that
// becomes the leader.
func TestLongFailoverAmidLargeCommands(t *testing.T) {
	slowest := time.Duration(0)
	for seed := range uint64(10) {
		o := Options{Seed: seed, Clients: 10, Largest: 300_000, Seldom: 10, Pause: 20 * time.Millisecond,
			Patience: 400 * time.Millisecond, Commands: 1 << 30, LeaderTimeout: 200 * time.Millisecond}
		w := newWorld(o.withDefaults())
		w.begin()
		w.runUntil(1500 * time.Millisecond)
		for range 4 {
			leader, at := w.leader(), w.now
			require.NotNil(t, leader)
			leader.crash(false)
			w.runUntil(at + 200*time.Millisecond)
			for w.waitsSince(at+200*time.Millisecond) && w.violation == nil {
				w.step()
			}
			require.Nil(t, w.violation)
			slowest = max(slowest, w.now-at)
			w.at(w.now+300*time.Millisecond, leader.start)
			w.runUntil(w.now + 600*time.Millisecond + time.Duration(w.random.IntN(1e8)))
		}
		w.end()
	}
	t.Logf("all clients had a response within %v", slowest)
	require.Less(t, slowest, 400*time.Millisecond) // a client's timeout
}

// waitsSince reports whether a client that may use any node has waited since before a time.
func (w *world) waitsSince(at time.Duration) bool {
	return slices.ContainsFunc(w.clients, func(c *client) bool { return c.waiting && !c.invokes && c.since < at })
}

// TestSilentLeaderIsReplacedAmidLargeCommands suspends the leader. Its connections stay open, and
// the followers keep sending it large commands, which must not pass for a slow link.
func TestSilentLeaderIsReplacedAmidLargeCommands(t *testing.T) {
	w := startUnderLoad(Options{Clients: 6, Largest: 100_000, Seldom: 1, Pause: 100 * time.Millisecond,
		Silence: 2 * time.Second})
	defer w.end()
	first := w.leader()
	first.paused++
	w.runUntil(w.now + 3*time.Second)
	require.Nil(t, w.violation)
	require.True(t, slices.ContainsFunc(w.nodes, func(n *node) bool {
		return n != first && n.server.member.Status().Leads
	}))
}

// TestLargeCommandIsResentAfterRestart restarts the only follower while large commands travel to
// it. The leader must not hold back their retransmission as duplicates for long.
func TestLargeCommandIsResentAfterRestart(t *testing.T) {
	w := startUnderLoad(Options{Nodes: 2, Clients: 2, Largest: maxPayload, Seldom: 1, Rate: 12.5e6,
		Silence: 2 * time.Second})
	defer w.end()
	follower := w.nodeAfter(w.leader())
	for range 3 {
		follower.powerCycle()
		w.runUntil(w.now + 2500*time.Millisecond)
		require.Nil(t, w.violation)
	}
}

// TestLostLargeCommandIsResent loses frames silently, as a connection does that breaks and is
// replaced at once. Both nodes have large messages in flight, so neither times out.
func TestLostLargeCommandIsResent(t *testing.T) {
	w := startUnderLoad(Options{Nodes: 2, Clients: 6, Largest: maxPayload / 2, Seldom: 1, Silence: 3 * time.Second})
	defer w.end()
	follower := w.nodeAfter(w.leader())
	follower.lossy++
	w.runUntil(w.now + time.Second)
	follower.lossy--
	w.runUntil(w.now + 3500*time.Millisecond)
	require.Nil(t, w.violation)
}
