package fullsim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// startUnderLoad returns a cluster that has run under load for three seconds.
func startUnderLoad(o Options) simulation {
	o.Commands, o.LeaderTimeout = 1<<30, max(200*time.Millisecond, 10*o.Delay)
	world := env.New(plan.WithDefaults(o))
	world.Steady = true
	w := start(world)
	w.runUntil(3 * time.Second)
	return w
}

// leader returns the first node that claims to lead, or nil.
func (w simulation) leader() *env.Node {
	for _, n := range w.Nodes {
		if n.Up() && n.Server.Member.Status().Leads {
			return n
		}
	}
	return nil
}

// callTransfer calls TransferLeadership at a node, without a deadline.
func callTransfer(via *env.Node, to paxos.NodeID) error {
	return via.Call("TransferLeadership", env.Never, func(c *env.Call) error {
		c.Target = to
		return c.Member.TransferLeadership(c.Context, to)
	})
}

// TestLeadershipTransferKeepsServing makes each node the leader in turn. Some client must get a
// response within any three round trips and a few fsyncs: half a round trip for the request, one for
// each phase, and half for the response to a follower. That also holds while clients read, although
// a read can wait for slots in which only the previous leader has voted.
func TestLeadershipTransferKeepsServing(t *testing.T) {
	for _, delay := range []time.Duration{10 * time.Millisecond, 50 * time.Millisecond} {
		for _, readers := range []int{0, 3} {
			w := startUnderLoad(Options{Clients: 60, Pause: 3 * delay, Delay: delay, SyncTime: 100 * time.Microsecond})
			for i := range readers * len(w.Nodes) {
				w.Load.AddReader(w.Nodes[i%len(w.Nodes)])
			}
			w.runUntil(4 * time.Second)
			w.Stats.Silence = 0
			for i := range 12 {
				var results []error
				to := w.Nodes[(i+1)%3]
				via := w.Nodes[i/3%3] // the leader, or another node
				w.Go(func() { results = append(results, callTransfer(via, to.ID)) })
				w.runUntil(w.Now + 20*delay + time.Duration(i)*time.Millisecond)
				require.Nil(t, w.Violation)
				require.Equal(t, to.ID, w.leader().ID)
				require.Equal(t, []error{nil}, results)
			}
			t.Logf("%v one way, %d readers a node: the longest time without a response was %v", delay,
				readers, w.Stats.Silence)
			require.Less(t, w.Stats.Silence, 6*delay+2*ms)
			w.End()
		}
	}
}

// TestLongSlowLeaderTransfersLeadership slows the leader's disk or links.
func TestLongSlowLeaderTransfersLeadership(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for name, slow := range map[string]func(n *env.Node){
		"disk":  func(n *env.Node) { n.Disk.SlowUntil = time.Hour },
		"links": func(n *env.Node) { n.ExtraDelay = 20 * time.Millisecond },
	} {
		t.Run(name, func(t *testing.T) {
			w := startUnderLoad(Options{Clients: 3, Pause: 10 * time.Millisecond, Delay: 100 * time.Microsecond,
				SyncTime: time.Millisecond})
			first := w.leader()
			w.runUntil(20 * time.Second)
			require.Equal(t, first.ID, w.leader().ID, "the leader changed, although all nodes are equally fast")
			slow(first)
			w.runUntil(30 * time.Second)
			second := w.leader()
			require.NotEqual(t, first.ID, second.ID)
			w.runUntil(60 * time.Second)
			require.Equal(t, second.ID, w.leader().ID)
			require.Nil(t, w.Violation)
			w.End()
		})
	}
}

// TestLongFailoverAmidLargeCommands checks that no client waits longer than an election takes,
// whatever size other commands have: a follower may forward commands to a node just before that
// becomes the leader.
func TestLongFailoverAmidLargeCommands(t *testing.T) {
	testenv.Need(t, testenv.CI)
	slowest := time.Duration(0)
	for seed := range uint64(10) {
		o := Options{Seed: seed, Clients: 10, Largest: 300_000, Seldom: 10, Pause: 20 * time.Millisecond,
			Patience: 400 * time.Millisecond, Commands: 1 << 30, LeaderTimeout: 200 * time.Millisecond}
		w := start(env.New(plan.WithDefaults(o)))
		w.runUntil(1500 * time.Millisecond)
		for range 4 {
			leader, at := w.leader(), w.Now
			require.NotNil(t, leader)
			leader.Crash(false)
			w.runUntil(at + 200*time.Millisecond)
			for w.waitsSince(at+200*time.Millisecond) && w.Violation == nil {
				w.Step()
			}
			require.Nil(t, w.Violation)
			slowest = max(slowest, w.Now-at)
			w.At(w.Now+300*time.Millisecond, leader.Start)
			w.runUntil(w.Now + 600*time.Millisecond + time.Duration(w.Random.IntN(1e8)))
		}
		w.End()
	}
	t.Logf("all clients had a response within %v", slowest)
	require.Less(t, slowest, 400*time.Millisecond) // a client's timeout
}

// waitsSince reports whether a client that may use any node has waited since before a time.
func (w simulation) waitsSince(at time.Duration) bool {
	return slices.ContainsFunc(w.Clients, func(c *env.Client) bool { return c.Waiting && !c.Invokes && c.Since < at })
}

// TestSilentLeaderIsReplacedAmidLargeCommands suspends the leader. Its connections stay open, and
// the followers keep sending it large commands, which must not pass for a slow link.
func TestSilentLeaderIsReplacedAmidLargeCommands(t *testing.T) {
	w := startUnderLoad(Options{Clients: 6, Largest: 100_000, Seldom: 1, Pause: 100 * time.Millisecond,
		Silence: 2 * time.Second})
	defer w.End()
	first := w.leader()
	first.Paused++
	w.runUntil(w.Now + 3*time.Second)
	require.Nil(t, w.Violation)
	require.True(t, slices.ContainsFunc(w.Nodes, func(n *env.Node) bool {
		return n != first && n.Server.Member.Status().Leads
	}))
}

// TestLongLargeCommandIsResentAfterRestart restarts the only follower while large commands travel
// to it. The leader must soon resend them, and not suppress the copies as duplicates.
func TestLongLargeCommandIsResentAfterRestart(t *testing.T) {
	testenv.Need(t, testenv.CI)
	w := startUnderLoad(Options{Nodes: 2, Clients: 2, Largest: plan.MaxPayload, Seldom: 1, Rate: 12.5e6,
		Silence: 2 * time.Second})
	defer w.End()
	follower := w.NodeAfter(w.leader())
	for range 3 {
		follower.PowerCycle()
		w.runUntil(w.Now + 2500*time.Millisecond)
		require.Nil(t, w.Violation)
	}
}

// TestLongLostLargeCommandIsResent loses frames silently, as a connection does that breaks and is
// replaced at once. Both nodes have large messages in flight, so neither times out.
func TestLongLostLargeCommandIsResent(t *testing.T) {
	testenv.Need(t, testenv.CI)
	w := startUnderLoad(Options{Nodes: 2, Clients: 6, Largest: plan.MaxPayload / 2, Seldom: 1, Silence: 3 * time.Second})
	defer w.End()
	follower := w.NodeAfter(w.leader())
	follower.Lossy++
	w.runUntil(w.Now + time.Second)
	follower.Lossy--
	w.runUntil(w.Now + 3500*time.Millisecond)
	require.Nil(t, w.Violation)
}
