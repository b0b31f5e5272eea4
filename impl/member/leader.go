package member

import (
	"fmt"
	"time"

	"multipaxos/impl/paxos"
)

// leaderTracker follows who leads. The node's own belief decides where commands go, but it is often
// a guess: without heartbeats the node tries one member after another, and an isolated leader never
// steps down. What the member reports therefore rests on recent evidence.
//
// Invariants:
//   - Evidence expires by itself: leads and confirmedLeader compare a deadline with the time.
//   - leadsUntil counts from when a probe was sent or the election began, not from when the
//     responses arrived. A delayed response cannot extend it beyond that.
type leaderTracker struct {
	*nodeContext
	peers *peerMonitor

	leader   paxos.Address // whom the node follows; 0 until it has joined
	ballot   paxos.Ballot  // that member's ballot, if known
	presumed paxos.Address // followed after a timeout, but not heard from yet

	heartbeat   paxos.Ballot // the ballot of the last accepted heartbeat, perhaps this node's
	heartbeatAt time.Time
	joinedAt    time.Time // when this process first had a Replica
	lag         lagTracker

	campaign   paxos.Ballot // the ballot of this node's last election
	campaignAt time.Time    // when that began; the promises are no older
	leadsUntil time.Time    // when its evidence of a majority expires; zero if it does not lead

	confirmed      paxos.Address // the last member known to lead
	confirmedUntil time.Time
	changes        uint64
	lossLogged     bool
}

// isSelf reports whether the node follows itself.
func (t *leaderTracker) isSelf() bool { return t.leader == t.self }

// leads reports whether this node leads, and has recently heard from a majority.
func (t *leaderTracker) leads() bool { return t.now.Before(t.leadsUntil) }

// confirmedLeader returns the member that has recently shown that it leads, or 0.
func (t *leaderTracker) confirmedLeader() paxos.Address {
	if t.now.Before(t.confirmedUntil) {
		return t.confirmed
	}
	return 0
}

// heardWithin reports whether a leader's heartbeat has arrived within d.
func (t *leaderTracker) heardWithin(d time.Duration) bool { return t.now.Sub(t.heartbeatAt) < d }

// isCaughtUp reports whether the replica keeps up with the leader. If there has been no leader for
// a while, nobody is known to be ahead.
func (t *leaderTracker) isCaughtUp() bool {
	leaderless := !t.joinedAt.IsZero() && t.now.Sub(latest(t.heartbeatAt, t.joinedAt)) > t.scaled(contactTimeout)
	return t.lag.isSmall(t.now, t.scaled(paxos.LeaderTimeout)) || leaderless
}

// observeMessage is called after the node has handled a message.
func (t *leaderTracker) observeMessage(node *paxos.Node, from paxos.Address, message paxos.Message) {
	a, ok := message.(paxos.Active)
	// A deposed leader may still send heartbeats. They are no evidence that it leads.
	deposed := node.Acceptor != nil && a.BallotNum.Less(node.Acceptor.BallotNum)
	followed := node.Replica != nil && node.Replica.Leader == from
	if !ok || !followed || deposed {
		return
	}
	t.heartbeat, t.heartbeatAt = a.BallotNum, t.now
	t.lag.observeHeartbeat(t.now, a.Slot)
	if from != t.self {
		t.confirm(a.BallotNum, t.now.Add(t.scaled(contactTimeout)))
	}
}

// observeTimeout is called after the node has handled a timer.
func (t *leaderTracker) observeTimeout(r *paxos.Replica) {
	if r != nil && r.Leader != t.leader && r.Leader != t.self {
		t.presumed = r.Leader
	}
}

// update catches up with whom the node follows, and reports whether pending commands must be sent
// again.
func (t *leaderTracker) update(node *paxos.Node) (resend bool) {
	ballot := t.leaderBallot(node)
	if leader := node.Replica.Leader; leader != t.leader {
		t.leader = leader
		if t.presumed != leader {
			t.presumed = 0
		}
		resend = true
	} else if leader == t.presumed && ballot != t.ballot {
		t.presumed = 0
		resend = true // it may have ignored the commands because it did not lead yet
	}
	t.ballot = ballot
	return resend
}

// leaderBallot returns the highest known ballot in which the leader leads or campaigns.
func (t *leaderTracker) leaderBallot(node *paxos.Node) (b paxos.Ballot) {
	leader := node.Replica.Leader
	if t.heartbeat.Leader == leader {
		b = t.heartbeat
	}
	if a := node.Acceptor; a != nil && a.BallotNum.Leader == leader && b.Less(a.BallotNum) {
		b = a.BallotNum
	}
	return b
}

// checkQuorum updates the evidence at the end of a turn. mayLead is false if this member must not
// report that it leads.
func (t *leaderTracker) checkQuorum(node *paxos.Node, mayLead bool) {
	if node.Replica == nil {
		return
	}
	if t.joinedAt.IsZero() {
		t.joinedAt = t.now
	}

	t.lag.observeApplied(t.now, node.Replica.Slot)
	if l := node.Leader; l != nil && (l.Scout != nil || l.Active) && t.campaign != l.BallotNum {
		t.campaign, t.campaignAt = l.BallotNum, t.now
	}

	if mayLead && isLeading(node) {
		contact := latest(t.peers.lastQuorum(node), t.campaignAt)
		t.leadsUntil = latest(t.leadsUntil, contact.Add(t.scaled(contactTimeout)))
		if t.leads() {
			t.confirm(t.campaign, t.leadsUntil)
		}
	} else {
		t.leadsUntil = time.Time{}
	}

	if t.confirmed != 0 && t.confirmedLeader() == 0 && !t.lossLogged {
		t.lossLogged = true
		t.log.Warn("no leader", "before", t.confirmed.String(), "reason", t.describeLoss())
	}
}

func (t *leaderTracker) describeLoss() string {
	if t.confirmed == t.self {
		return "no contact with a majority"
	}
	return fmt.Sprintf("no heartbeat from %v", t.confirmed)
}

func (t *leaderTracker) confirm(b paxos.Ballot, until time.Time) {
	if b.Leader != t.confirmed || t.lossLogged {
		t.log.Info("leader changed", "leader", b.Leader.String(), "before", t.confirmed.String(), "ballot", b.String())
	}
	if b.Leader != t.confirmed && t.confirmed != 0 {
		t.changes++
	}
	t.confirmed = b.Leader
	t.confirmedUntil = until
	t.lossLogged = false
}

func (t *leaderTracker) fillStatus(s *Status) {
	s.Leader = t.confirmedLeader()
	s.LeaderChanges = t.changes
	s.Leads = t.leads()
	s.leadsUntil = t.leadsUntil
}

// isLeading reports whether the node has won an election and does not know of a later one.
func isLeading(node *paxos.Node) bool { return node.Leader != nil && node.Leader.Leads() }

// lagTracker measures how long the replica takes to reach the slot that a heartbeat announces.
type lagTracker struct {
	goal     paxos.Slot // 0 once it is reached
	goalAt   time.Time
	measured bool
	last     time.Duration
}

func (l *lagTracker) observeHeartbeat(now time.Time, slot paxos.Slot) {
	if l.goal == 0 {
		l.goal, l.goalAt = slot, now
	}
}

func (l *lagTracker) observeApplied(now time.Time, slot paxos.Slot) {
	if l.goal != 0 && slot >= l.goal {
		l.goal, l.measured, l.last = 0, true, now.Sub(l.goalAt)
	}
}

func (l *lagTracker) isSmall(now time.Time, limit time.Duration) bool {
	onTime := l.goal == 0 || now.Sub(l.goalAt) < limit
	return l.measured && l.last < limit && onTime
}
