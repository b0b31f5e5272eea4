package paxos

import "time"

// This file elects a leader. Any node could safely try to lead at any time, but competing leaders
// preempt each other. So a node campaigns when a quorum is stalled, and one that is partitioned,
// rejoins or restarts disrupts nobody.
//
// Each Replica judges the leader by the signs of progress in follow.go. It counts time in ticks, of
// which a leader timeout has stallTicks. The Replica is idle if it waits for no decision. It is
// stalled if it has seen no progress for a leader timeout, and trusting otherwise. The last column
// names the function that makes the transition:
//
//	state      event                            next state
//	trusting   stallTicks ticks without a sign  stalled                    watchSilence
//	stalled    tick                             stalled, and says so       watchSilence
//	any        a decision, or a new ballot      trusting                   trustLeader
//	any        a heartbeat while it is idle     trusting                   HandleActive
//
// A decision counts when it is executed. A new ballot counts only if it gets a trial, a time in
// which to make progress undisturbed (trial.go). A stalled Replica sends Stalled to all members.
// Each voter that neither leads nor campaigns counts these reports, unless a ballot is on trial.
// Its campaignPlan then changes as follows:
//
//	any        Stalled from a quorum            planned                    HandleStalled
//	planned    a decision, or a new ballot      calledOff                  trustLeader
//	planned    ElectionTimeout                  unplanned, and campaigns   campaignIfWanted
//	calledOff  ElectionTimeout                  unplanned                  campaignIfWanted
//
// Without a stalled quorum, a ballot starts in only three ways (proof_trusted_elections_test.go):
//
//   - The driver calls Node.Campaign, as in a leadership transfer.
//   - A leader or candidate repeats phase 1, because the voters have changed.
//   - A node that follows itself gets a proposal. So a new cluster and a single node need not wait
//     for a timeout. route.go says when a node follows itself.

// An election is what a Replica knows of the need for another leader.
type election struct {
	silentTicks int       // ticks since the last sign of progress
	stalled     Addresses // nodes that have sent Stalled since the last tick
	prevStalled Addresses // nodes that sent Stalled between the last two ticks
	heard       Addresses // nodes that have sent Stalled since the last decision or new ballot
	plan        campaignPlan
	lateUntil   Slot // the node campaigns late until it has executed this slot; see holdBack
}

// A campaignPlan says whether an ElectionTimeout is pending, and what it is to do. Timers cannot be
// canceled.
type campaignPlan uint8

const (
	unplanned campaignPlan = iota // no ElectionTimeout is pending
	planned                       // the pending ElectionTimeout starts a campaign
	calledOff                     // the pending ElectionTimeout does nothing
)

// stallTicks is the number of ticks in a leader timeout.
const stallTicks = 4

// campaignSpacing is the time between the planned campaigns of two nodes. On short links, the first
// node's Prepare arrives within it, and calls off the second campaign.
const campaignSpacing = LeaderTimeout / 20

// lateRanks is how many times campaignSpacing a late campaign waits in addition; see holdBack.
const lateRanks = 15

func (r *Replica) isStalled() bool { return r.election.silentTicks >= stallTicks }

// watchSilence counts a tick, and reports a stall.
func (r *Replica) watchSilence(out *Out) {
	r.election.silentTicks++
	if r.isStalled() {
		for _, a := range r.peers() {
			out.Send(a, Stalled{})
		}
	}
}

// trustLeader restarts the leader's timeout with the given trial, and calls off a planned campaign.
func (r *Replica) trustLeader(next trial) {
	r.trial = next
	r.election.silentTicks = 0
	if next.keptTicks > 0 {
		r.election.silentTicks = -r.addedTicks() // unlike extraTicks, this lets the route time out
	}
	r.election.heard = 0
	if r.election.plan == planned {
		r.election.plan = calledOff
	}
}

// HandleStalled counts the stalled members. Once they are a quorum, this node campaigns after a
// delay, unless another one does first.
func (r *Replica) HandleStalled(from Address, m Stalled, out *Out) {
	r.election.heard = r.election.heard.With(from)
	if r.ignoresStalled() {
		return
	}
	r.election.stalled = r.election.stalled.With(from)

	// The members' timers are not aligned, so reports count for two intervals.
	if !r.canCampaign() || !r.Voters.IsQuorum(r.election.stalled|r.election.prevStalled, r.Slot) {
		return
	}
	r.election.stalled, r.election.prevStalled = 0, 0
	if r.election.plan == unplanned {
		// The order rotates with the ballot, so that candidates do not preempt each other forever.
		rank := (uint64(r.node.Self) + r.node.Acceptor.BallotNum.round()) % max(uint64(len(r.peers())), 1)
		if r.Slot <= r.election.lateUntil && len(r.peers()) > 1 {
			rank += lateRanks
		}
		out.After(campaignSpacing*time.Duration(rank), ElectionTimeout)
	}
	r.election.plan = planned
}

// canCampaign reports whether the node could lead, but does not.
func (r *Replica) canCampaign() bool {
	l := r.node.Leader
	return l != nil && !l.Leads() && l.hasVote()
}

// campaignIfWanted handles an ElectionTimeout. An unplanned one is the request of the driver.
func (r *Replica) campaignIfWanted(out *Out) {
	if r.election.plan != calledOff && r.canCampaign() {
		r.Campaign(out)
	}
	r.election.plan = unplanned
}

// Campaign makes this node try to lead, in a ballot above the one that it promised.
//
// Spec: ReplicaCampaign.
func (r *Replica) Campaign(out *Out) {
	r.follow(out, r.node.Self)
	r.node.Leader.HandlePreempted(r.node.Self, Preempted{PreemptedBy: r.node.Acceptor.BallotNum}, out)
	r.node.Leader.startScout(out)
}

// resign makes a leader or candidate that has restarted follow a peer. Otherwise any proposal would
// make it start a ballot, and if it kept crashing, nobody else would get a turn.
//
// Spec: ReplicaResign.
func (r *Replica) resign(d *Durable) {
	if r.Leader == r.node.Self && d.Scouted != NullBallot {
		r.Leader = nextPeer(r.peers(), r.node.Self, r.Leader)
	}
}

// holdBack makes a node that crashed during its own ballot campaign later than the others. On slow
// links, all nodes campaign before any Prepare arrives, and the highest ID wins. If that node
// crashed after each victory, it would win again and again, and decide nothing. With the delay, the
// Prepare of a healthy node arrives first, and calls off the late campaign.
//
// The delay applies until the node has executed a slot beyond those on its disk. Earlier slots show
// no progress, because a restarted node may execute them again.
//
// The node's own ballot is dead, and an election may need its Stalled. So it stalls after half the
// usual time, which is enough for a successor's heartbeat to arrive.
func (r *Replica) holdBack(d *Durable) {
	if d.Scouted != NullBallot && !d.Scouted.Less(d.BallotNum) {
		r.election.lateUntil = max(d.Accepted.Last()+1, r.Slot)
		r.election.silentTicks += stallTicks / 2
	}
}
