package fullsim

import (
	"context"
	"slices"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// Retries, timeouts and elections repair almost any mistake, so that it only costs time, and
// Progress cannot see it. This file checks that a quiet cluster needs none of them.
//
// A bound on latency would depend on all sizes and rates. Instead the simulator measures idle time,
// in which no frame is in flight, and no disk, event loop or state machine works. Only a timer can
// end it, so a call that lasts through idle time has waited for a timeout.

// An activity tracks how much idle time has passed.
type activity struct {
	busyUntil time.Duration
	idleTotal time.Duration // before busyUntil

	slowUntil   time.Duration // when the last piece of work ends that may outlast a member's timeouts
	unsettledAt time.Duration // when the cluster was last seen to recover from something
	adminCalls  int           // administrative calls in flight
	disruptions int           // counts faults, administrative calls and the ends of processes
}

// settleTimeouts is how many leader timeouts a cluster gets to recover before it counts as quiet.
// Every retransmission interval is at most one.
const settleTimeouts = 5

// noteWork records that something is in progress until a time.
func (w *world) noteWork(until time.Duration) {
	w.idleTotal, w.busyUntil = w.idleTime(), max(w.busyUntil, until)
	if until-w.now > w.leaderTimeout()/4 {
		w.slowUntil = max(w.slowUntil, until)
	}
}

// work suspends the running process for d, which is not idle time.
func (w *world) work(d time.Duration) {
	if d > 0 {
		w.noteWork(w.now + d)
	}
	w.wait(d)
}

func (w *world) idleTime() time.Duration { return w.idleTotal + max(0, w.now-w.busyUntil) }

// quietSince reports whether nothing has troubled or overloaded the cluster from well before a time
// until now.
func (w *world) quietSince(at time.Duration) bool {
	at -= settleTimeouts * w.leaderTimeout()
	return w.calmSince(at) && max(w.troubledAt, w.unsettledAt, w.slowUntil) < at && w.adminCalls == 0 &&
		!w.hasTrouble()
}

func (w *world) isQuiet() bool { return w.quietSince(w.now) }

// unsettle records an event that a recovering cluster may have, but not a quiet one.
func (w *world) unsettle(format string, args ...any) {
	if w.isQuiet() {
		w.violate(propertyQuiet, format, args...)
	}
	w.unsettledAt = w.now
}

// checkSettled checks that the nodes of a quiet cluster agree on the leader and the learners.
func (w *world) checkSettled() {
	if w.troubledAt == w.now || slices.ContainsFunc(w.nodes, func(n *node) bool { return n.inMaintenance }) {
		w.unsettledAt = w.now
		return
	}
	for _, n := range w.nodes {
		if s := &n.server.status; s.Leader != w.ballot.Leader || s.Leads != (n.id == s.Leader) {
			w.unsettle("%v leads, but %v reports the leader %v and Leads=%t", w.ballot.Leader, n.id, s.Leader, s.Leads)
		}
	}
	if w.isQuiet() {
		w.stats.Quiet += monitorEvery
	}
}

// idleLimit returns how much idle time a call may take in a quiet cluster. It also reports whether
// the call is administrative, and so ends the quiet.
func (w *world) idleLimit(method string) (limit time.Duration, administrative bool) {
	timeout := w.leaderTimeout()
	switch method {
	case "Watch", "WhileLeading", "":
		return never, false
	case "Bootstrap":
		return never, true
	case "TransferLeadership", "HandOver":
		return 3 * timeout / 2, true // the leader waits for probes, and pauses its proposals
	case "Upgrade", "Remove", "Promote":
		return 5*timeout + 2*w.StateTime, true // they wait for probes or a checkpoint, perhaps behind another
	}
	return timeout / 100, false // below the shortest timeout, that of a read's first attempt
}

// beginCall is called before a call reaches its member.
func (w *world) beginCall(c *call) {
	if _, administrative := w.idleLimit(c.method); administrative {
		c.beganQuiet = w.isQuiet()
		w.adminCalls++
		w.disruptions++
	}
	c.disruptions, c.turns = w.disruptions, c.server.turns
}

// endCall checks that a call has waited for no timeout, unless something has disrupted it.
func (w *world) endCall(c *call) {
	limit, administrative := w.idleLimit(c.method)
	if administrative {
		w.adminCalls--
		w.unsettledAt = w.now
	}
	if c.idle <= limit || w.needsRetries(c) {
		return
	}
	if w.wasUndisturbed(c) || w.quietSince(c.started) {
		w.violate(propertyQuiet, "%s at %v has waited for a timeout: for %v of its %v, nothing was in progress. %s",
			c.method, c.server.node.id, c.idle, w.now-c.started, w.describe())
	}
}

// wasUndisturbed reports whether an administrative call has had a quiet cluster to itself.
func (w *world) wasUndisturbed(c *call) bool {
	return c.beganQuiet && c.disruptions == w.disruptions && w.calmSince(c.started) && w.slowUntil < c.started
}

// needsRetries reports whether a call may rely on a timeout by design.
func (w *world) needsRetries(c *call) bool {
	// A node that appears to run the previous release is sent no response to its quorum reads.
	if w.oldReleaseUntil(c.server.node.id) > c.started && !isCommand(w, c) {
		return true
	}
	// Such a node cannot be asked to lead or for what it has stored, so it is given time instead.
	if _, administrative := w.idleLimit(c.method); administrative && w.oldReleaseUntil(1) > c.started {
		return true
	}
	return w.hasExpiredClientIDs()
}

// hasExpiredClientIDs reports whether a batch may be refused because its client ID has expired. The
// followers then repeat their commands after a timeout.
func (w *world) hasExpiredClientIDs() bool {
	return w.LowLimits && slices.ContainsFunc(w.nodes, func(n *node) bool {
		r := n.replica()
		return r != nil && slices.ContainsFunc(r.Sessions, func(s paxos.Session) bool { return s.Slot == 0 })
	})
}

// maxIdleTurns is how many iterations without an input an event loop may have between two periodic
// checks. Each batch leaves a few timers behind; a loop that does not sleep has thousands.
const maxIdleTurns = 3000

func (w *world) checkBusyLoop(s *server) {
	if s.idleTurns > maxIdleTurns {
		w.violate(propertyQuiet, "the event loop of %v has woken %d times without an input within %v", s.node.id,
			s.idleTurns, monitorEvery)
	}
	s.idleTurns = 0
}

// drill waits until the cluster is quiet, and then uses it. Whatever the faults have left behind
// must cost no time now. It ends with one operation or failure, whose duration is limited too.
func (w *world) drill() {
	w.milestone = w.now
	w.waitFor(w.isQuiet)
	w.print("the drill begins")
	w.inParallel(2*len(w.nodes), func(i int) {
		n := w.nodes[i/2]
		c := &client{w: w, node: n, invokes: true}
		for range 3 {
			if w.wait(w.upTo(w.Delay + w.SyncTime)); w.random.IntN(2) == 0 {
				_ = c.attempt(c.newCommand("c", 1+w.random.IntN(min(w.Largest, 40_000))), w.Patience)
			} else {
				_ = w.read(n, "q", 0, w.Patience)
			}
		}
	})
	n := w.randomNode()
	switch w.milestone = w.now; w.random.IntN(8) {
	case 0:
		w.transferLeadership(n, Fault{For: w.Patience})
	case 1:
		w.activateVersion(w.adminNode())
	case 2:
		if !n.learner {
			exclusively((*world).removeMember)(w, n, Fault{Kind: Leave, Node: n.id})
		}
	case 3:
		w.backUp(n, Fault{})
		w.checkTraffic(n)
	case 4:
		w.checkFailover(n)
	case 5:
		w.checkFailover(w.node(w.ballot.Leader))
	case 6: // the calls above have replaced any large output, which Quiescence is to look for
		if c := (&client{w: w, node: n, invokes: true}); w.Workload == nil && !w.LowLimits {
			_ = c.attempt(c.newCommand(verbose, 10), w.Patience)
		}
	}
}

// checkTraffic checks that a large command crosses each link once. A periodic timer may happen to
// repeat one, but not each of three.
func (w *world) checkTraffic(n *node) {
	const size = 5000
	// The previous release needs the command in the decision too. A slow fsync outlasts the first
	// retransmissions.
	if w.Workload != nil || w.oldReleaseUntil(1) > w.now || w.SyncTime > time.Millisecond {
		return
	}
	c, since, copies := &client{w: w, node: n, invokes: true}, w.now, 0
	for range 4 { // the first also meets the end of earlier traffic
		before := w.largeBytes
		_ = c.attempt(c.newCommand("c", size), w.Patience)
		w.hold(w.leaderTimeout()/2 + w.upTo(w.leaderTimeout()/2))
		if copies = (w.largeBytes - before) / size; copies <= len(w.nodes) {
			return
		}
	}
	if w.quietSince(since) {
		w.violate(propertyQuiet, "a command at %v has crossed the links %d times", n.id, copies)
	}
}

// checkFailover kills a node, and checks that the others soon serve without it, and then it too.
func (w *world) checkFailover(victim *node) {
	if !w.canLoseDisk() || !w.isQuiet() {
		return
	}
	serve := func(n *node, timeouts time.Duration, after string) {
		// A read falls back to the log only after a timeout, if too few of the others can answer
		// it.
		if w.oldReleaseUntil(1) > w.now || w.hasExpiredClientIDs() {
			timeouts += 3
		}
		before, c := w.idleTime(), &client{w: w, node: n, invokes: true}
		_ = c.attempt(c.newCommand("c", 10), w.Patience)
		_ = n.call("Read", w.Patience, func(ctx context.Context, m *member.Member) error {
			_, err := m.Read(ctx, "q")
			return err
		})
		if idle := w.idleTime() - before; idle > timeouts*w.leaderTimeout() {
			w.violate(propertyQuiet, "after %s of %v, %v serves a command and a read only after %v of idle time. %s",
				after, victim.id, n.id, idle, w.describe())
		}
	}
	// Without the leader, a majority stalls after one timeout, and the first of them campaigns.
	timeouts := time.Duration(1)
	if victim.id == w.ballot.Leader {
		timeouts = 4
	}
	victim.held++
	victim.crash(w.random.IntN(2) == 0)
	w.inParallel(len(w.nodes), func(i int) {
		if n := w.nodes[i]; n != victim {
			serve(n, timeouts, "the crash")
		}
	})
	victim.held--
	victim.start()
	w.waitFor(victim.running)
	if victim.server.member.Err() == nil && w.State <= 1000 {
		serve(victim, 5+2*w.StateTime/w.leaderTimeout(), "the restart")
	}
}
