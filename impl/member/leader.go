package member

import (
	"fmt"
	"time"

	"multipaxos/impl/paxos"
)

// leaderTracker follows the node's view of who leads, and tells when commands must be sent again.
type leaderTracker struct {
	*nodeContext
	leader      paxos.Address // 0 until the node has joined
	ballot      paxos.Ballot  // the leader's, if known
	heartbeat   paxos.Ballot  // of the last heartbeat from the leader
	heartbeatAt time.Time
	presumed    paxos.Address // followed after a timeout, but not heard from yet
	campaigning bool          // this node was asked to lead, and does not yet
	changes     uint64
}

// isSelf reports whether this node regards itself as the leader.
func (t *leaderTracker) isSelf() bool { return t.leader == t.self }

// isPresumed reports whether the node follows a member that it has not heard from.
func (t *leaderTracker) isPresumed() bool { return t.leader == t.presumed }

// lastHeartbeatFrom returns the leader whose heartbeat this node last accepted.
func (t *leaderTracker) lastHeartbeatFrom() paxos.Address { return t.heartbeat.Leader }

// heardWithin reports whether a leader's heartbeat has arrived within d.
func (t *leaderTracker) heardWithin(d time.Duration) bool { return t.now.Sub(t.heartbeatAt) < d }

// observeMessage is called after the node has handled a message.
func (t *leaderTracker) observeMessage(r *paxos.Replica, from paxos.Address, message paxos.Message) {
	if a, ok := message.(paxos.Active); ok && r != nil && r.Leader == from {
		t.heartbeat, t.heartbeatAt = a.BallotNum, t.now
	}
}

// observeTimeout is called after the node has handled a timer.
func (t *leaderTracker) observeTimeout(r *paxos.Replica) {
	if r != nil && r.Leader != t.leader && r.Leader != t.self {
		t.presumed = r.Leader
	}
}

// observeCampaign is called when this node is asked to lead.
func (t *leaderTracker) observeCampaign() { t.campaigning = true }

// update catches up with the node, and reports whether pending commands must be sent again.
func (t *leaderTracker) update(node *paxos.Node) (resend bool) {
	ballot := t.leaderBallot(node)
	if leader := node.Replica.Leader; leader != t.leader {
		t.changeLeader(node)
		resend = true
	} else if leader == t.presumed && ballot != t.ballot {
		t.presumed = 0
		resend = true // it may have ignored the commands because it did not lead yet
	}
	t.ballot = ballot
	return resend
}

func (t *leaderTracker) changeLeader(node *paxos.Node) {
	leader, reason := node.Replica.Leader, "startup"
	if t.leader != 0 {
		t.changes++
		reason = fmt.Sprintf("%v timed out", t.leader)
	}
	if leader == t.self && t.campaigning {
		reason = "leadership transfer"
	} else if a := node.Acceptor; a != nil && a.BallotNum.Leader == leader {
		reason = fmt.Sprintf("highest ballot %v", a.BallotNum)
	}
	t.log.Info("leader changed", "leader", leader.String(), "before", t.leader.String(), "reason", reason,
		"slot", node.Replica.Slot)
	t.leader, t.campaigning = leader, false
	if t.presumed != leader {
		t.presumed = 0
	}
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

func (t *leaderTracker) fillStatus(s *Status) { s.LeaderChanges = t.changes }

// isLeading reports whether the node has won an election and has not been preempted.
func isLeading(node *paxos.Node) bool { return node.Leader != nil && node.Leader.Leads() }
