//go:build proof

package paxos

import "time"

// This file states when a node must start a ballot, and when it may. Each rule is about one step of
// one node. A tick is an expiry of the Replica's periodic FollowTimeout. The Replica's silence is
// the number of ticks since the last sign of progress. A report is a Stalled message. A new ballot
// is on trial while the Replica gives it extra time to make progress (trial.go).
//
// The first claim is that a stalled quorum leads to an election:
//
//  1. Each tick lengthens a Replica's silence. Only a sign of progress shortens the silence, or
//     calls off a planned campaign. The signs are an executed slot, a new ballot, and a heartbeat
//     that arrives while the Replica waits for no slot.
//  2. After a long enough silence, the Replica sends a report to every peer at each tick.
//  3. A voter that neither leads nor campaigns counts the reports that it receives. During a trial
//     the voter may ignore reports, but only until its own silence exceeds the longest possible
//     trial. The voter forgets a report at the second tick after it, or sooner if there is a sign
//     of progress or a quorum of reports.
//  4. When a quorum has reported, the voter plans a campaign, and keeps an ElectionTimeout pending.
//     That timer starts phase 1, unless the campaign was called off, or the node already leads or
//     may no longer lead.
//
// The second claim is that a ballot starts only in the ways that election.go lists:
//
//  1. Unless the driver asks for a campaign, a Scout starts in three cases: at an ElectionTimeout
//     that was not called off, when a leader or candidate learns of new voters, and when a node
//     that follows itself gets a proposal.
//  2. A node sets an ElectionTimeout only when a quorum has reported a stall. It reports a stall
//     only after a silence of at least half a leader timeout. A node that crashed during its own
//     ballot restarts as if that half had already passed.
//  3. A voter begins to follow itself only when it campaigns, when it gets a message about a ballot
//     of its own, or when nextPeer finds no other node.
//  4. A node that has campaigned before does not follow itself after a restart, unless nextPeer
//     finds no other member.
//
// Both claims rest on three more rules:
//
//  1. Receive passes each report to the Replica, and Fire passes each tick and each
//     ElectionTimeout. That matters because the other rules are hooks of the handlers, and say
//     nothing unless the handlers run. receivingDuty and firingDuty state this rule.
//  2. An Acceptor tells its Replica of each ballot that it promises, exactly once.
//  3. A leader sends no heartbeat once it knows that it is deposed. Nor does it while its own
//     Replica follows another node, and waits for a slot that the leader has in phase 2.
//
// The rest is left to tests and arguments. No rule says how long a trial is (trial_test.go), by how
// much a sign of progress puts an election off, or how a node finds a relay (route_test.go). The
// proof trusts that a Leader sends Accepting only for a new ballot, and that nextPeer finds another
// node if there is one. The reports of a connected majority must arrive within two ticks of each
// other. And some election must end before the next one begins, which depends on the delays and on
// the growth of trials.
//
// The flags below are arbitrary when a step begins. So a rule that needs one is proved only if the
// step itself has set it.

//proof:progress

// A stalled quorum leads to an election.

// These bounds are generous, so that the timeouts can be tuned.
const (
	longestSilence = 2 * stallTicks                        // after which a Replica must report a stall
	longestTrial   = 2 * (1 + maxTrialFactor) * stallTicks // after which it must heed such reports
	longestTimer   = max(60*LeaderTimeout, time.Minute)
)

// silence returns the ticks since the last sign of progress, less those that a trial adds.
func silence(r *Replica) int { return r.election.silentTicks - max(r.trial.extraTicks, 0) }

// owesStalled reports whether the watched message is due at a FollowTimeout.
func owesStalled(r *Replica) bool {
	owes := r.trial.extraTicks <= 0 && silence(r) >= longestSilence && peerAwaits(r, Stalled{})
	example("Stalled is due", owes)
	return owes
}

// couldLead reports whether the node has a vote in its next slot, and does not lead.
func couldLead(n *Node) bool {
	r, l := n.Replica, n.Leader
	return l != nil && r.Voters.Votes(n.Self, n.Disk, r.Slot) &&
		(!l.Active || coreLt(l.BallotNum, n.Acceptor.BallotNum))
}

// runsPhase1 reports whether the node has a Scout, and has promised no higher ballot.
func runsPhase1(n *Node) bool {
	l := n.Leader
	return l != nil && l.Scout != nil && !coreLt(l.BallotNum, n.Acceptor.BallotNum)
}

// isDeposed reports whether the node has promised a ballot above b.
func isDeposed(n *Node, b Ballot) bool { return n.Acceptor != nil && coreLt(b, n.Acceptor.BallotNum) }

// isIdle reports whether neither the Replica nor its Leader waits for a decision.
func isIdle(r *Replica) bool {
	l := r.node.Leader
	return r.NextSlot <= r.Slot && (l == nil || l.Commanders.Len() == 0)
}

// completesQuorum reports whether a quorum is stalled, once the Replica counts the report of from.
// The results are equal, but the prover does not know that | commutes, and code may use either order.
func completesQuorum(r *Replica, from Address) (inEitherOrder, inBothOrders bool) {
	recent, earlier := r.election.stalled.With(from), r.election.prevStalled
	a, b := r.Voters.IsQuorum(recent|earlier, r.Slot), r.Voters.IsQuorum(earlier|recent, r.Slot)
	return a || b, a && b
}

// What the running handler has found when it began.
var (
	lastSilence  int
	lastElection election
	countDue     bool
	planDue      bool
	campaignDue  bool
)

//proof:before Node.fire
func beforeTimer(_ *Node, _ *Out, owner Role, kind TimerKind) {
	r, isReplica := owner.(*Replica)
	if !isReplica {
		return
	}
	dispatched = dispatched || watch().timer == Timer{r.id, kind}
	lastSilence, lastElection = silence(r), r.election
	isTick, isElection = kind == FollowTimeout, kind == ElectionTimeout
	mayStart = isElection && r.election.plan != calledOff && couldLead(r.node)
	mayFollowSelf = mayStart
	campaignDue = mayStart && !r.node.Leader.fenced()
	example("a campaign is due", campaignDue && r.election.plan == planned)
}

//proof:after Node.fire
func afterTimer(_ *Node, _ *Out, owner Role) {
	r, isReplica := owner.(*Replica)
	if !isReplica {
		return
	}
	holds("Each FollowTimeout must bring a Replica closer to reporting a stall.", !isTick || silence(r) > lastSilence)
	holds("A report of a stall must count until the second FollowTimeout, and no longer.",
		!isTick || r.election.prevStalled == lastElection.stalled && r.election.stalled == 0)
	holds("A planned campaign must start.", !campaignDue || runsPhase1(r.node))
	isTick, isElection, mayStart, mayFollowSelf = false, false, false, false
}

//proof:before Replica.HandleStalled
func beforeStalled(r *Replica, from Address) {
	dispatched = dispatched || watch().peer == from
	isOnTrial := r.trial.factor > 0 || r.trial.yields > 0
	inEitherOrder, inBothOrders := completesQuorum(r, from)
	reporter, mayPlan = from, inEitherOrder
	countDue = (!isOnTrial || r.election.silentTicks >= longestTrial) && !runsPhase1(r.node) && couldLead(r.node)
	planDue = countDue && inBothOrders
	example("a report is due to be counted", countDue && !planDue)
	example("a campaign is due to be planned", planDue)
}

//proof:after Replica.HandleStalled
func afterStalled(r *Replica, from Address) {
	holds("A Replica must count each report of a stall.", !countDue || mayPlan || r.election.stalled.Has(from))
	holds("A stalled quorum must lead to a campaign.", !planDue || r.election.plan == planned)
	reporter, mayPlan = 0, false
}

// Only signs of progress put an election off.

var (
	isSign      bool
	isExecuting bool // the Replica executes a decision, and has not yet counted that as progress
)

//proof:inside Replica.executeAll loop 1
func onNextDecision() { isExecuting = true }

//proof:before Replica.noteProgress
func beforeProgress(r *Replica, p Proposal) {
	isSign = isExecuting && (p != Proposal{} || r.Proposals.Len() == 0)
}

//proof:after Replica.noteProgress
func afterProgress() { isSign, isExecuting = false, false }

//proof:before Replica.HandleAccepting
func beforeAccepting(_ *Replica, _ Address, m Accepting) {
	isSign, mayFollowSelf = true, m.Leader == me.member
}

//proof:before Replica.HandleActive
func beforeHeartbeat(r *Replica, from Address, m Active) {
	isSign, mayFollowSelf = isIdle(r) && m.Slot <= r.Slot && !isDeposed(r.node, m.BallotNum), from == me.member
}

//proof:after Replica.HandleAccepting
//proof:after Replica.HandleActive
func afterSign() { isSign, mayFollowSelf = false, false }

const signRule = "An election must be put off only by a decision, a new ballot, or a heartbeat at an idle node."

//proof:assign Replica.trial
func onTrialChanged(_ *Replica, before, after trial) {
	holds(signRule, isSign || after.extraTicks <= before.extraTicks)
}

// The signs themselves must be true.

var lastPromise Ballot

//proof:before Acceptor.HandlePrepare
//proof:before Acceptor.HandleAccept
func beforeRequest(a *Acceptor) { lastPromise, hasAnnounced = a.BallotNum, false }

var hasAnnounced bool

//proof:assign Out.local
func onAnnouncement(_ *Out, before, after []Message) {
	_, isAccepting := after[len(before)].(Accepting)
	hasAnnounced = hasAnnounced || isAccepting
}

//proof:after Acceptor.HandlePrepare
//proof:after Acceptor.HandleAccept
func afterRequest(a *Acceptor) {
	holds("An Acceptor must tell its Replica of each ballot that it promises, and only once.",
		hasAnnounced == (a.BallotNum != lastPromise))
}

//proof:assign Out.Messages
func onHeartbeatSent(_ *Out, before, after []Envelope) {
	if m, ok := after[len(before)].Message.(Active); ok {
		r := node.Replica
		holds("A Leader must send no heartbeat if it is deposed, or its own Replica has given up on it.",
			!isDeposed(node, m.BallotNum) && (r.Leader == me.member || !has(node.Leader.Commanders, r.Slot)))
	}
}

// A ballot starts only in the listed ways.

var (
	isTick, isElection bool    // the Replica handles that timer
	reporter           Address // the sender of the Stalled that it handles
	mayPlan            bool    // that report completes a quorum
	mayStart           bool    // the node has a reason for a ballot
	mayFollowSelf      bool
)

const planRule = "A Replica must plan a campaign only when a quorum has reported a stall."

//proof:assign Replica.election
func onElectionChanged(_ *Replica, before, after election) {
	a := watch().peer
	holds(signRule, isSign || after.silentTicks >= before.silentTicks &&
		(isElection || before.plan != planned || after.plan == planned))
	holds("A Replica must keep the reports of a stall until they expire, or are a quorum.",
		isTick || mayPlan || isSign ||
			after.prevStalled == before.prevStalled && (!before.stalled.Has(a) || after.stalled.Has(a)))

	holds(planRule, mayPlan || after.plan == before.plan || after.plan == calledOff ||
		isElection && after.plan == unplanned)
	holds("A Replica must count only the reports that it has received.",
		(!after.stalled.Has(a) || before.stalled.Has(a) || a == reporter) &&
			(!after.prevStalled.Has(a) || before.prevStalled.Has(a) || before.stalled.Has(a)))
}

//proof:assign Out.Alarms
func onElectionAlarm(_ *Out, before, after []Alarm) {
	a := after[len(before)]
	holds(planRule, mayPlan || a.Timer.Kind != ElectionTimeout)
	if a.Timer.Kind == ElectionTimeout {
		holds("A planned campaign must start within a leader timeout for each member.",
			len(node.Replica.members) > int(MaxAddress) || int(a.After/LeaderTimeout) <= len(node.Replica.members))
	} else {
		holds("A timer must not grow without a limit.", a.After <= longestTimer)
	}
}

//proof:assign Out.Messages
func onReport(_ *Out, before, after []Envelope) {
	_, isReport := after[len(before)].Message.(Stalled)
	holds("A Replica must report a stall only after a silence that is longer than that between two heartbeats.",
		!isReport || isTick && lastSilence >= stallTicks/2)
}

//proof:before Node.reconfigure
func beforeNewVoters(n *Node) {
	r, l := n.Replica, n.Leader
	mayStart = r.epoch != r.Voters.epoch(r.Slot) && l != nil && (l.Active || l.Scout != nil)
}

//proof:before Leader.HandlePropose
func beforeProposal(l *Leader) { mayStart = l.node.Replica.Leader == me.member }

//proof:after Node.reconfigure
//proof:after Leader.HandlePropose
func afterReason() { mayStart = false }

//proof:before NewScout
func onBallot() {
	holds("A ballot must start only in one of the ways that election.go lists.", mayStart)
}

//proof:assign Replica.Leader
func onRouteChanged(r *Replica, before, after Address) {
	holds("A voter must turn to itself only for a ballot of its own, or if it knows no other node.",
		mayFollowSelf || after != me.member || after == before || !r.Voters.everHadVote(me.member, me.disk))
}

//proof:before Replica.HandleAdopted
//proof:before Replica.HandleDecided
//proof:before NewReplica
func allowFollowingSelf() { mayFollowSelf = true }

//proof:after Replica.HandleAdopted
//proof:after Replica.HandleDecided
func afterOwnQuorum() { mayFollowSelf = false }

// That nextPeer returns self only if the list has no other node is tested, and not proved.
//
//proof:after nextPeer
func onNextPeer(_ []Address, self, _, next Address) {
	mayFollowSelf = self == me.member && next == self
}

//proof:after NewReplica
func afterRestart(_ *Node, d *Durable, r *Replica) {
	holds("A node that has campaigned before must not follow itself after a restart, unless it has no peer.",
		r.Leader != me.member || d.Scouted == Ballot{} || nextPeer(r.members, me.member, me.member) == me.member)
	mayFollowSelf = false
}
