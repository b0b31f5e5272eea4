package fullsim

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/driver"
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/oracle"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// Timers repair almost any mistake, so that it only costs time, and no oracle sees it. These tests
// limit the idle time of calls instead, which unlike their latency depends on no size or rate. A
// correct server does wait for a timer in rare runs, so the sample is fixed.

// TestQuietClusterWaitsForNoTimer runs the seeds from -seed on. It leaves out those in which
// members rely on timers by design.
func TestQuietClusterWaitsForNoTimer(t *testing.T) {
	count := *seeds
	if !testenv.AtLeast(testenv.CI) {
		count = min(count, 3)
	}
	var failovers, neverQuiet atomic.Int64
	// A run whose state machines or stores are very slow may have no quiet moment.
	limit := int64(count / 20)
	t.Cleanup(func() { assert.LessOrEqual(t, neverQuiet.Load(), limit, "too many runs have judged no call") })
	if count >= 50 && !strings.Contains(flag.Lookup("test.run").Value.String(), "/") {
		t.Cleanup(func() { assert.Positive(t, failovers.Load(), "no failover was judged") })
	}
	for seed := *seed; count > 0; seed++ {
		if o := Random(seed); !dropsDecisions(o) {
			count--
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
				t.Parallel()
				watch := requireNoTimer(t, o)
				if watch.victim != nil {
					failovers.Add(1)
				}
				if watch.judged == 0 && !watch.abandoned {
					neverQuiet.Add(1)
				}
			})
		}
	}
}

// dropsDecisions reports whether a few commands exceed a lowered limit of held decisions.
func dropsDecisions(o Options) bool { return o.LowLimits && o.Largest > 4000 }

// Without a transfer, the others would have to wait for their leader timeout.
func TestLeaderHandsOverBeforeItsRemoval(t *testing.T) {
	count := 1
	if testenv.AtLeast(testenv.CI) {
		count = 5
	}
	for seed := range uint64(count) {
		leave := Fault{At: 3 * time.Second, Kind: plan.Leave, Node: 1, When: plan.Leading, Follow: true}
		watch := requireNoTimer(t, Options{Seed: seed, Commands: 10, Faults: []Fault{leave}})
		assert.Positive(t, watch.judged, "no call has met a quiet cluster")
	}
}

func requireNoTimer(t *testing.T, o Options) timerWatch {
	w := env.New(plan.WithDefaults(o))
	watch := timerWatch{t: t, world: w}
	w.On.Sent.Do(watch.checkNoSuspicion) // before Health takes that for trouble
	w.On.CallBegan.Do(watch.observeCrash)
	w.On.CallEnded.Do(watch.checkCall, watch.checkFailover)
	oracles := oracle.New(w)
	watch.health = oracles.Health

	s := simulation{w, driver.Start(w, oracles), oracles.Verdict}
	s.Go(s.Finish)
	s.runUntil(env.Never)
	s.End()
	require.Nil(t, s.Violation)
	watch.abandoned = s.Abandoned
	return watch
}

// A timerWatch fails a test if the members of a quiet cluster rely on a timer.
type timerWatch struct {
	t      *testing.T
	world  *env.World
	health *oracle.Health

	judged    int
	abandoned bool // the run has ended early

	victim    *env.Node // the node that the drill has killed
	victimLed bool
	totalIdle [paxos.MaxAddress + 1]time.Duration // of each node's calls since then
}

func (w *timerWatch) fail(format string, args ...any) {
	if !w.t.Failed() {
		_, first, _ := strings.Cut(w.t.Name(), "/seed=")
		w.t.Errorf("after %v, %s\n"+
			"again: go test ./impl/member/fullsim -short=false -run '%s$' -args -seed %s\nits log: %s",
			w.world.Now, fmt.Sprintf(format, args...), w.t.Name(), cmp.Or(first, "0"),
			(&Violation{Options: w.world.Options}).Again())
	}
}

func (w *timerWatch) checkNoSuspicion(f env.Frame) {
	for _, part := range f.Parts {
		_, isStall := part.Paxos.(paxos.Stalled)
		if n := f.From.Node; isStall && !n.Foreign && !n.Removed && w.health.IsQuiet() {
			w.fail("%v suspects the leader", n)
		}
	}
}

func (w *timerWatch) checkCall(c *env.Call) {
	if !w.health.WasQuietDuring(c) || c.Node.Removed {
		return
	}
	timeout := w.world.Timeout()
	limit := timeout / 100 // below the shortest timeout, that of a read's first attempt
	switch c.Method {
	case "Watch", "WhileLeading", "Bootstrap", "":
		return
	case "TransferLeadership":
		limit = 3 * timeout / 2 // the leader waits for probes, and pauses its proposals
	case "Upgrade", "Remove", "Promote":
		limit = 5*timeout + 2*w.world.StateTime // they wait for probes or a checkpoint, perhaps behind another
	}
	w.judged++
	w.checkIdle(c, c.Idle, limit)
	if c.Method == "Remove" && c.Err == nil && c.Target == w.world.Ballot.Leader {
		w.fail("%v has removed the leader without a transfer", c.Node)
	}
}

// observeCrash recognizes the failover of the drill, whose calls begin at the moment of the crash.
func (w *timerWatch) observeCrash(*env.Call) {
	for _, n := range w.world.Nodes {
		if w.world.PendingFaults == 0 && n.Held > 0 && n.DownAt == w.world.Now {
			w.victim, w.victimLed = n, n.ID == w.world.Ballot.Leader
		}
	}
}

// checkFailover limits the idle time of a node's command and read together.
func (w *timerWatch) checkFailover(c *env.Call) {
	if w.victim == nil || c.Method != "Invoke" && c.Method != "Read" {
		return
	}
	w.totalIdle[c.Node.ID] += c.Idle
	switch idle, timeout := w.totalIdle[c.Node.ID], w.world.Timeout(); {
	case c.Node == w.victim:
		w.checkIdle(c, idle, 5*timeout+2*w.world.StateTime)
	case w.victimLed:
		w.checkIdle(c, idle, 4*timeout) // a majority stalls after one timeout, and the first of them campaigns
	default:
		w.checkIdle(c, idle, timeout)
	}
}

func (w *timerWatch) checkIdle(c *env.Call, idle, limit time.Duration) {
	if idle > limit {
		w.fail("%s at %v has waited for a timer: for %v, nothing was in progress", c.Method, c.Node, idle)
	}
}
