package oracle

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Quiet checks that a quiet cluster needs no retry, timeout or election. Those repair almost any
// mistake, so that it only costs time, and Progress cannot see it.
//
// A bound on latency would depend on all sizes and rates. This one is on idle time: a call that
// lasts through it has waited for a timeout.
type Quiet struct {
	checker
	health      *Health
	ledger      *ledger
	longTurnAt  time.Duration // when an event loop last spent a tenth of a timeout in one iteration
	queuedUntil time.Duration // when the last frame arrives that has had a long wait for its link
}

// maxIdleTurns is how many iterations without an input an event loop may have between two periodic
// checks. Each batch leaves a few timers behind; a loop that does not sleep has thousands.
const maxIdleTurns = 3000

func newQuiet(c checker, health *Health, ledger *ledger) *Quiet {
	o := &Quiet{checker: c, health: health, ledger: ledger}
	c.world.On.Tick.Do(o.checkLeader)
	c.world.On.CallEnded.Do(o.checkCall)
	c.onMessage(func(n *env.Node, message paxos.Message) {
		if n.Removed {
			return
		}
		switch m := message.(type) {
		case paxos.Prepare:
			o.unsettle("%v campaigns with ballot %v", n, m.BallotNum)
		case paxos.Stalled:
			o.checkStall(n)
		}
	})
	c.world.On.Sent.Do(o.observeRelay, o.observeQueue)
	c.world.On.TurnEnded.Do(func(s *env.Server) {
		if s.Status.Quarantined && s.Stages.Has(plan.Campaigning) {
			o.health.unsettledAt = o.world.Now // its Prepare leaves when the quarantine ends
		}
		if o.world.Now-s.TurnAt > o.world.ShortestTimeout()/10 {
			o.longTurnAt = o.world.Now
		}
	})
	c.world.On.Tick.Do(o.checkSleeps)
	return o
}

// relayTimeouts is for how many leader timeouts after a fault commands may stay with a relay.
const relayTimeouts = 10

// observeRelay notes that a cluster has not recovered yet while a member relays its commands.
func (o *Quiet) observeRelay(f env.Frame) {
	leader := o.world.Ballot.Leader
	avoidsLeader := f.To != leader && f.From.Status.Leader == leader
	if !avoidsLeader || o.world.CalmSince(o.world.Now-relayTimeouts*o.world.Timeout()) {
		return
	}
	for i := range f.Parts {
		if _, ok := f.Parts[i].Message.(*peermsg.Command); ok {
			o.health.unsettledAt = o.world.Now
		}
	}
}

// maxLag is the delay of a ping from which the leader may pause for a follower.
const maxLag = 50 * time.Millisecond

// observeQueue notes a link from the leader that lags enough to cause a pause. That does not depend
// on the leader timeout, so Health may still call the cluster quiet.
func (o *Quiet) observeQueue(f env.Frame) {
	if f.From.Status.Leads && o.world.Node(f.To) != nil && f.Arrival()-o.world.Now > f.Delay()+maxLag {
		o.queuedUntil = max(o.queuedUntil, f.Arrival())
	}
}

// checkSleeps checks that no event loop spins, whether or not its node has joined.
func (o *Quiet) checkSleeps() {
	for _, n := range o.world.Nodes {
		if s := n.Server; s != nil && s.IdleTurns > maxIdleTurns {
			o.violate(propertyQuiet, "the event loop of %v has woken %d times without an input within %v", n,
				s.IdleTurns, env.TickEvery)
		}
	}
}

// checkStall checks that a node which reports a stall has a reason.
func (o *Quiet) checkStall(n *env.Node) {
	r := n.Replica()
	awaitsDecision := r.Slot < r.NextSlot

	// A dropped decision is repeated only once its first copy is known to have arrived.
	mayHaveDropped := o.dropsDecisions() || 4*o.ledger.bytesFrom(r.Slot) > o.world.Limits().Held
	// A heartbeat no longer counts once the node waits, so the two delays add up.
	heartbeatWasLate := o.world.Now-o.longTurnAt < o.world.ShortestTimeout()/4
	commitIsSlow := 5*o.world.Delay/2+o.world.SyncTime >= o.world.ShortestTimeout()/4
	// The leader forgets a learner whose greetings were lost, until the next one five timeouts
	// later.
	mayBeForgotten := n.Learner && !o.world.CalmSince(o.world.Now-7*o.world.Timeout())

	if o.health.IsQuiet() && o.enforced(clauseNoTimer,
		unless{awaitsDecision && mayHaveDropped, "a stall at a gap, with a lowered limit"},
		unless{awaitsDecision && heartbeatWasLate, "a stall just after a long iteration"},
		unless{awaitsDecision && commitIsSlow && r.Leader == n.ID, "a stall of the leader, on long links"},
		unless{mayBeForgotten, "a stall of a learner, soon after a fault"}) {
		o.violate(propertyQuiet, "%v suspects the leader", n)
	}
	o.health.unsettledAt = o.world.Now
}

// dropsDecisions reports whether a few commands exceed the limit of the decisions that wait for the
// state machine. Only a lowered limit is that small.
func (o *Quiet) dropsDecisions() bool {
	commands := 4
	if len(o.world.Stores) > 0 { // more arrive during a commit
		commands = 16
	}
	return commands*o.world.Largest > o.world.Limits().Held
}

// unsettle records an event that a recovering cluster may have, but not a quiet one.
func (o *Quiet) unsettle(format string, args ...any) {
	if o.health.IsQuiet() {
		o.violate(propertyQuiet, format, args...)
	}
	o.health.unsettledAt = o.world.Now
}

// checkLeader checks that the nodes of a quiet cluster agree on the leader.
func (o *Quiet) checkLeader() {
	changing := func(n *env.Node) bool { return n.InMaintenance && !n.Removed }
	if o.health.troubledAt == o.world.Now || o.world.AnyNode(changing) {
		o.health.unsettledAt = o.world.Now
		return
	}
	for _, n := range o.world.Nodes {
		if n.Removed {
			continue
		}
		if s := &n.Server.Status; s.Leader != o.world.Ballot.Leader || s.Leads != (n.ID == s.Leader) {
			o.unsettle("%v leads, but %v reports the leader %v and Leads=%t", o.world.Ballot.Leader, n, s.Leader,
				s.Leads)
		}
	}
	if o.health.IsQuiet() {
		o.world.Stats.Quiet += env.TickEvery
	}
}

// idleLimit returns how much idle time a call may take in a quiet cluster.
func (o *Quiet) idleLimit(method string) time.Duration {
	switch method {
	case "Watch", "WhileLeading", "Bootstrap", "":
		return env.Never
	case "TransferLeadership", "HandOver":
		return 3 * o.world.Timeout() / 2 // the leader waits for probes, and pauses its proposals
	case "Upgrade", "Remove", "Promote":
		return 5*o.world.Timeout() + 2*o.world.StateTime // they wait for probes or a checkpoint, perhaps behind another
	}
	return o.world.Timeout() / 100 // below the shortest timeout, that of a read's first attempt
}

// checkCall checks that a call has waited for no timeout, unless something has disrupted it.
func (o *Quiet) checkCall(c *env.Call) {
	quiet := o.health.wasUndisturbed(c) || o.health.quietSince(c.CalledAt)
	if !quiet || c.Node.Removed {
		return
	}

	// A node that appears to run release 2 is sent no response to its quorum reads. It
	// cannot be asked to lead or for what it has stored either, so it is given time instead.
	atOldNode := o.world.OldReleaseUntil(c.Node.ID) > c.CalledAt && !c.IsCommand()
	needsOldNode := o.world.OldReleaseUntil(1) > c.CalledAt && isAdministrative(c)
	enforced := o.enforced(clauseNoTimer,
		unless{atOldNode || needsOldNode, "release 2"},
		unless{c.IsCommand() && o.queuedUntil > c.CalledAt-o.world.Timeout(), "the leader may pause for a full link"},
		unless{o.dropsDecisions(), "a few commands exceed the lowered limit of held decisions"})
	if enforced && c.Idle > o.idleLimit(c.Method) {
		o.violate(clauseNoTimer, "%s at %v has waited for a timeout: for %v of its %v, nothing was in progress. %s",
			c.Method, c.Node, c.Idle, o.world.Now-c.CalledAt, o.world.Describe())
	}
}

// Failover is called when a node of a quiet cluster has crashed or, if it is n, has restarted. It
// returns what to call when n has served a command and a read.
func (o *Quiet) Failover(victim, n *env.Node) (served func()) {
	timeouts := time.Duration(1)
	switch victim.ID {
	case n.ID:
		timeouts = 5 + 2*o.world.StateTime/o.world.Timeout()
	case o.world.Ballot.Leader:
		timeouts = 4 // a majority stalls after one timeout, and the first of them campaigns
	}
	// A read falls back to the log only after a timeout, if too few of the others can answer it.
	if o.world.OldReleaseUntil(1) > o.world.Now {
		timeouts += 3
	}

	before := o.world.IdleTime()
	return func() {
		if idle := o.world.IdleTime() - before; idle > timeouts*o.world.Timeout() {
			o.violate(propertyQuiet, "after the crash of %v, %v serves a command and a read only after %v of idle time. %s",
				victim, n, idle, o.world.Describe())
		}
	}
}
