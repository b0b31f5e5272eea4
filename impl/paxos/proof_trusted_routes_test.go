//go:build proof

package paxos

// This file states how a Replica that is not served looks for a way to the leader, and what a relay
// owes it. As in proof_trusted_elections_test.go, each rule is about one step of one node.

//proof:progress

// What the running handler has found when it began.
var (
	lastRoute  route
	lastLeader Address
	mayReroute bool // the handler is one whose effect on the route a rule below states
)

func beginRerouting(r *Replica) { lastRoute, lastLeader, mayReroute = r.route, r.Leader, true }

// keepsRoute reports whether the Replica has neither turned, nor put that off.
func keepsRoute(r *Replica) bool {
	return r.Leader == lastLeader && r.route.awaited == lastRoute.awaited &&
		r.route.unservedTicks >= lastRoute.unservedTicks
}

//proof:assign Replica.route
func onRouteStateChanged(_ *Replica, before, after route) {
	isKept := after.awaited == before.awaited && after.unservedTicks == before.unservedTicks
	holds("The state of a route must change only in one of the ways that route.go lists.",
		(mayReroute || mayFollowSelf || isKept) && after.unservedTicks >= min(before.unservedTicks, 0))
}

// A route times out, and each node gets its turn.

var hasTurned, wasWaiting bool

//proof:before Node.fire
func beforeTick(_ *Node, _ *Out, owner Role, kind TimerKind) {
	if r, isReplica := owner.(*Replica); isReplica && kind == FollowTimeout {
		beginRerouting(r)
		noteTrial(r)
		hasTurned, wasWaiting = false, r.Slot < r.NextSlot
	}
}

//proof:after Node.fire
func afterTick(_ *Node, _ *Out, owner Role, kind TimerKind) {
	r, isReplica := owner.(*Replica)
	if !isReplica || kind != FollowTimeout {
		return
	}
	afterTickOnTrial(r)

	ticks := lastRoute.unservedTicks
	holds("Each FollowTimeout must bring a Replica closer to leaving its route.",
		lastTrial.extraTicks > 0 || ticks < 0 || hasTurned || r.route.unservedTicks%routeTicks > ticks%routeTicks)
	holds("A Replica that waits for a slot must give each new route more than a tick.",
		!hasTurned || !wasWaiting || ticks < 0 || ticks%routeTicks > 0 || ticks > 0 && r.route.unservedTicks == 0)
	holds("A Replica must remember the leader that it bypasses.",
		r.route.awaited == lastRoute.awaited && r.route.awaitedBallot == lastRoute.awaitedBallot &&
			r.route.hasDetoured == lastRoute.hasDetoured)
	mayReroute = false
}

//proof:after Replica.FollowNext
func afterTurn(r *Replica) {
	a, b, c := AddressesOf(r.node.Config.contacts()...), AddressesOf(r.members...), lastElection.heard
	isNext := func(known Addresses) bool { return r.Leader == nextPeer(known.List(), me.member, lastLeader) }

	// These sets are equal, but the prover does not know that, and code may use any order.
	isNextOfAll := isNext(a|b|c) || isNext(a|c|b) || isNext(b|a|c) || isNext(b|c|a) || isNext(c|a|b) || isNext(c|b|a)
	holds("A Replica must turn to the next of all the nodes that it knows, and ask it for a slot.",
		isNextOfAll && r.Slot < r.NextSlot)
	hasTurned = true
}

// Only what shows that the route works puts that off.

//proof:before Replica.noteProgress
func beforeExecuted(r *Replica) { beginRerouting(r) }

//proof:after Replica.noteProgress
func afterExecuted(r *Replica, p Proposal) {
	l, pending := r.node.Leader, Slot(r.Proposals.Len())
	isOwn, isCatchingUp := p != Proposal{} && p.Caller == r.node.Self, r.Proposals.Last() > r.Slot+pending
	mayTrust := isOwn || pending == 0 || isCatchingUp
	if lastLeader == r.node.Self {
		mayTrust = l == nil || l.Active
	}
	holds("The commands of other nodes must not keep a Replica on a route that does not serve it.",
		mayTrust || keepsRoute(r) && r.trial.extraTicks <= max(lastTrial.extraTicks, 0))
	holds("A relay that has been served by another relay must try the leader again.",
		!isOwn || lastLeader == r.node.Self || !lastRoute.hasDetoured || r.route.awaited == 0)
	mayReroute = false
}

//proof:before Replica.HandleActive
//proof:before Replica.HandleAccepting
func beforeNewsOfLeader(r *Replica) { beginRerouting(r) }

//proof:after Replica.HandleActive
func afterHeartbeat(r *Replica, from Address, m Active) {
	waits := r.Slot < r.NextSlot
	isTried := from == lastRoute.awaited || lastRoute.awaited != 0 && coreLt(m.BallotNum, lastRoute.awaitedBallot)
	if isDeposed(r.node, m.BallotNum) || waits && isTried {
		holds("A heartbeat must not bring a Replica back to a leader that is deposed, or that it waits for in vain.",
			keepsRoute(r))
	} else {
		holds("A Replica must follow the heartbeat of any other leader, and note if it waits for it.",
			r.Leader == from &&
				(!waits || from == me.member || r.route.awaited == from && r.route.awaitedBallot == m.BallotNum))
		holds("A heartbeat must not keep a waiting Replica on its route.",
			isIdle(r) || from != lastLeader || r.route.unservedTicks >= lastRoute.unservedTicks)
	}
	mayReroute = false
}

//proof:after Replica.HandleAccepting
func afterAccepting(r *Replica, _ Address, m Accepting) {
	holds("A Replica must follow the owner of a new ballot.", r.Leader == m.Leader)
	mayReroute = false
}

//proof:after Replica.HandleAdopted
//proof:after Replica.HandleDecided
func afterQuorum(r *Replica) {
	l := r.node.Leader
	holds("A Replica must return to its own Leader when that has a quorum.",
		l == nil || !l.Active || isDeposed(r.node, l.BallotNum) || r.Leader == me.member)
}

// A relay passes commands on.

var relayDue bool

//proof:before Leader.HandlePropose
func beforeRelaying(l *Leader, from Address, m Propose) {
	relayDue = !l.Active && l.node.Replica.Leader != me.member && from == m.Proposal.Caller
	example("a command is due to be relayed", relayDue)
}

//proof:after Leader.HandlePropose
func afterRelaying(l *Leader, _ Address, m Propose) {
	r := l.node.Replica
	holds("A relay must forward a command from its caller, and wait for its slot.",
		!relayDue || m.Slot < r.NextSlot && (messageSent || !awaits(r.Leader, Propose{Proposal: m.Proposal})))
	holds("A relay must note that it uses another relay.",
		!relayDue || r.route.awaited == 0 || r.route.awaited == r.Leader || r.route.hasDetoured)
}
