package leadership

import (
	"cmp"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/leader"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/paxos"
)

// A cluster has the Transferer of N1, which leads at first and usually has priority 1. It acts as
// the event loop, the network and the peers.
type cluster struct {
	*Transferer
	t       *testing.T
	env     *base.Env
	node    *base.Node
	outbox  *outbox.Outbox
	monitor *peers.Monitor
	tracker *leader.Tracker
	latency *LatencyTracker

	running    map[paxos.NodeID]peermsg.Condition // what each member reports
	absent     paxos.Addresses                    // the peers without a connection
	heartbeats paxos.NodeID                       // who shows that it leads, or 0
	isBehind   bool                               // no barrier is passed

	waitsForLink bool // the state machine has no work

	asked       []ask
	askedInBulk bool
	probes      int
	pausedUntil time.Time
	results     []error
}

// An ask is a lead request. One from N1 to itself is a campaign.
type ask struct{ to, target paxos.NodeID }

const (
	moment  = paxos.LeaderTimeout / 100
	forever = 1000 * paxos.LeaderTimeout
)

func newCluster(t *testing.T) *cluster { return newClusterWithPriority(t, 1) }

func newClusterWithPriority(t *testing.T, priority int) *cluster {
	env := membertest.Env()
	c := &cluster{t: t, env: env, node: membertest.Node(),
		running: map[paxos.NodeID]peermsg.Condition{1: caughtUp, 2: caughtUp, 3: caughtUp}}
	c.outbox = outbox.New(env, outbox.Config{Network: c, MaxFrame: math.MaxInt})
	c.monitor = peers.NewMonitor(env, c.outbox, 1000)
	c.tracker = leader.NewTracker(env, func(*base.Node) time.Time { return env.Now })
	c.latency = NewLatencyTracker(env, c.monitor.Health)
	c.Transferer = NewTransferer(env, Config{
		Outbox: c.outbox, Latency: c.latency, Leader: c.tracker, Peers: c.monitor, Priority: priority,
		Pause:    func(until time.Time) { c.pausedUntil = until },
		CatchUp:  func(*reads.Barrier) bool { return !c.isBehind },
		Campaign: func() { c.asked = append(c.asked, ask{1, 1}) },
		Local:    func() peermsg.Condition { return c.running[1] },
		HasWork:  func() bool { return !c.waitsForLink },
	})
	membertest.Elect(t, c.node)
	c.elect(1)
	return c
}

func (c *cluster) Connected(peer paxos.NodeID) bool { return !c.absent.Has(peer) }
func (c *cluster) Received(paxos.NodeID) uint64     { return 0 }

func (c *cluster) Send(to paxos.NodeID, frame []byte, bulk bool) bool {
	parts, err := peermsg.Decode(1, frame)
	require.NoError(c.t, err)
	for _, part := range parts {
		if r, ok := part.Message.(peermsg.LeadRequest); ok {
			c.asked, c.askedInBulk = append(c.asked, ask{to, r.Target}), bulk
		} else {
			c.probes++
		}
	}
	return true
}

// turn runs a turn after d, in which each running peer responds to a probe.
func (c *cluster) turn(d time.Duration) {
	c.env.Now = c.env.Now.Add(d)
	probe := peermsg.UrgentPing | c.monitor.PingNumber()
	for a, condition := range c.running {
		if condition.Disk = cmp.Or(condition.Disk, paxos.DiskID(a)); a != 1 {
			c.monitor.HandleCondition(a, peermsg.PongCondition{Number: probe, Condition: condition})
		}
	}
	c.trackLeader()
	c.Tick(c.node)
	c.monitor.Tick(membertest.ThreeMembers, false)
	c.outbox.Flush()
	c.CompleteRequests(c.node)
	if !c.sleeps() {
		c.t.Fatal("the event loop would spin")
	}
}

func (c *cluster) trackLeader() {
	if a := c.heartbeats; a != 0 {
		c.tracker.ObserveMessage(c.node, a, paxos.Active{BallotNum: paxos.Ballot{N: 9, Leader: a}})
	}
	c.tracker.Update(c.node)
	c.tracker.CheckQuorum(c.node, c.heartbeats == 1)
}

// runUntil runs turns until done, but no longer than limit. It returns how long that took.
func (c *cluster) runUntil(limit time.Duration, done func() bool) time.Duration {
	start := c.env.Now
	for c.env.Since(start) < limit && !done() {
		c.turn(paxos.LeaderTimeout / 2)
	}
	return c.env.Since(start)
}

func (c *cluster) run(d time.Duration) { c.runUntil(d, func() bool { return false }) }

func (c *cluster) hasAsked() bool { return len(c.asked) > 0 }
func (c *cluster) isIdle() bool   { return c.Pending() == 0 }
func (c *cluster) isPaused() bool { return c.env.Now.Before(c.pausedUntil) }
func (c *cluster) sleeps() bool   { return c.sleep() > 0 }

// sleep returns the time until the Transferer wants its next turn.
func (c *cluster) sleep() time.Duration { return c.NextDeadline(c.env.Now.Add(forever)).Sub(c.env.Now) }

// elect makes each member the leader in turn.
func (c *cluster) elect(leaders ...paxos.NodeID) {
	for _, a := range leaders {
		c.heartbeats, c.node.Replica.Leader, c.node.Leader.Active = a, a, a == 1
		c.turn(moment)
	}
}

// stop silences peers, for so long that their last responses no longer count.
func (c *cluster) stop(nodes ...paxos.NodeID) {
	for _, a := range nodes {
		delete(c.running, a)
	}
	c.turn(time.Minute)
}

func (c *cluster) remove(a paxos.NodeID) {
	r := c.node.Replica
	r.Voters = slices.DeleteFunc(r.Voters, func(v paxos.Voter) bool { return v.Address == a })
}

func (c *cluster) greet(from paxos.NodeID, priority int) {
	c.Chooser().ObserveGreeting(from, priority, false)
}
func (c *cluster) restart(from paxos.NodeID, priority int) {
	c.Chooser().ObserveGreeting(from, priority, true)
}

// request starts a transfer with a caller, and runs a turn.
func (c *cluster) request(target paxos.NodeID) *Request {
	r := &Request{Target: target, Done: func(err error) { c.results = append(c.results, err) }}
	c.Add(r)
	c.turn(moment)
	return r
}

// propose puts the next n slots in flight.
func (c *cluster) propose(n paxos.Slot) {
	for i := range n {
		c.node.Leader.Proposals.Put(c.node.Replica.Slot+i, paxos.NoopProposal)
	}
}
