package plan

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
)

// This file has the episodes of a sequel. An episode is one scene of a simulated run, such as an
// election. A sequel is a list of episodes that continues another run, usually from a step at which
// a changed protocol has acted in a new way. Its aim is to turn that step into harm that a client
// can see.
//
// The usual adversary (see adversary.go) knows what today's protocol ignores, and wastes no steps
// on that. A sequel assumes less. Each of its episodes sets up one of the hazards that any design
// must survive: quorums that barely overlap, messages that outlive a ballot or a restart, and a
// node that misses part of a membership change.
//
// Each episode hides decisions from some nodes, and begins an exchange: a period in which one node
// acts, and only a group of nodes receives messages. The messages that earlier exchanges have left
// in flight are late: they arrive only if their kind is among the exchange's lateKinds.

// chooseSequel returns the function that plays each episode. A run has only a few kinds of
// episodes, because most harm needs one kind several times in a row.
func (a *adversary) chooseSequel() func() {
	// Late messages arrive only when an episode asks for them, but then even from old ballots.
	a.style.late = 0
	a.deliversOvertaken = true
	a.last.actor = a.chooseLeader()
	hidesVotes := !a.OneIn(4)
	contest := func() { a.contest(hidesVotes) }
	episodes := []func(){contest, contest}
	for range a.Random.IntN(4) {
		episodes = append(episodes, a.oneOf(a.interrupt, a.interrupt, a.changeMembers, a.changeMembers,
			a.deliverLate, a.restartFollowers, a.checkpoint, a.playEpisode))
	}
	return func() {
		a.RestartAll()
		a.oneOf(episodes...)()
		if !a.decidedTwice && len(a.uninformed()) > 0 && !a.OneIn(4) {
			a.deliverLate() // a decision is at stake
		}
	}
}

// contest lets a node run both phases: phase 1 with one set of nodes, and phase 2 with another.
//
// If hidesVotes is set, phase 1 avoids the nodes that hold the latest vote, and the node that has
// missed most elections. A leader then mostly gets a single vote, until the slot has votes for two
// values. The votes that finally decide the slot overlap the promises as little as possible.
func (a *adversary) contest(hidesVotes bool) {
	latest, hasTwoValues := a.latestVoters()
	order := a.shuffled(a.Nodes)
	if hidesVotes {
		order = withLast(withLast(order, a.lowestPromiser()), latest|a.furthestAhead())
	}
	actor := order[0]
	if l := a.LeaderRole(actor); l != nil && l.Leads() && !a.OneIn(4) {
		a.restart(actor) // so that it takes a new ballot
	}

	// Phase 1. The complement ^members is the set of the nodes that are no members.
	members := a.MembersAt(actor)
	majority := members.Len()/2 + 1
	promisers := paxos.AddressesOf(withLast(order, ^members)[:majority]...).With(actor)

	others := steer.AllBut(actor)
	someOthers := others & paxos.Addresses(a.Random.Uint32())
	a.hideDecisionsFrom(a.victim | a.oneOf(steer.Everyone, steer.Everyone, others, someOthers))
	x := a.beginExchange(actor, promisers)
	x.block(steer.Accept, steer.Everyone)
	x.campaign()

	// Phase 2.
	order = a.shuffled(a.Nodes)
	voteCount := a.oneOf(1, majority-1, majority, majority)
	switch {
	case !hidesVotes: // the random order and count stay
	case hasTwoValues != a.OneIn(4): // mostly if there are two values, and sometimes if there are not
		order = withLast(withLast(order, promisers), latest)
		voteCount = majority
	default:
		order = withLast(order, ^promisers)
		voteCount = 1
	}
	voters := paxos.AddressesOf(withLast(order, ^members)[:voteCount]...)
	x.group = steer.Everyone
	x.block(steer.Prepare, steer.Everyone)
	x.block(steer.Accept, ^voters)
	x.deliverAll()
	if l := a.LeaderRole(actor); l != nil && l.Active && !a.Lagging(actor).Has(actor) {
		a.propose(x)
	}
}

// withLast moves some nodes to the end of a list.
func withLast(nodes []paxos.Address, last paxos.Addresses) []paxos.Address {
	without := func(set paxos.Addresses) []paxos.Address { return slices.DeleteFunc(slices.Clone(nodes), set.Has) }
	return append(without(last), without(^last)...)
}

// latestVoters looks at the first slot that no node has executed. It returns the nodes that hold
// the highest vote there, and whether there are votes for different values.
func (p *player) latestVoters() (voters paxos.Addresses, hasTwoValues bool) {
	var highest paxos.Vote
	for _, a := range p.Nodes {
		n := p.View.Node(a)
		if n == nil || n.Acceptor == nil {
			continue
		}
		vote, voted := n.Acceptor.Accepted.Get(paxos.Slot(p.View.Slots() + 1))
		if !voted {
			continue
		}
		if voters != 0 && vote.Proposal != highest.Proposal {
			hasTwoValues = true
		}
		if highest.BallotNum.Less(vote.BallotNum) {
			highest, voters = vote, 0
		}
		if vote.BallotNum == highest.BallotNum {
			voters = voters.With(a)
		}
	}
	return voters, hasTwoValues
}

// lowestPromiser returns the last of the nodes with the lowest promise, as a set of one.
func (p *player) lowestPromiser() (node paxos.Addresses) {
	var lowest paxos.Ballot
	for _, a := range p.Nodes {
		if n := p.View.Node(a); n != nil && n.Acceptor != nil && (node == 0 || !lowest.Less(n.Acceptor.BallotNum)) {
			node, lowest = paxos.AddressesOf(a), n.Acceptor.BallotNum
		}
	}
	return node
}

// furthestAhead returns the nodes that have executed every slot that any node has.
func (p *player) furthestAhead() paxos.Addresses {
	ahead := paxos.AddressesOf(p.Nodes...) &^ p.Lagging(p.last.actor)
	if ahead.Len() == len(p.Nodes) {
		return 0 // none is ahead of another
	}
	return ahead
}

// interrupt restarts a node that waits for responses. The node then asks again, and first gets the
// responses to the requests that it sent before the restart.
func (a *adversary) interrupt() {
	response := a.oneOf(steer.Promise, steer.Promise, steer.Accepted)
	if a.plan.Cluster.Reads && a.OneIn(3) {
		response = steer.Told
	}
	// A node that is ahead has the most to forget.
	actor := withLast(a.shuffled(a.Nodes), a.oneOf(steer.Nobody, a.Lagging(a.last.actor)))[0]
	ask := func(x *exchange) {
		if response == steer.Told {
			x.callRead(actor)
			x.deliverAll()
			return
		}
		x.campaign()
		if l := a.LeaderRole(actor); l != nil && l.Active {
			a.propose(x)
		}
	}
	a.hideDecisionsFrom(steer.Everyone)
	before := a.beginExchange(actor, steer.Everyone)
	before.block(response, steer.Everyone)
	ask(before)

	a.restart(actor)
	after := a.beginExchange(actor, steer.Everyone)
	after.lateKinds = steer.KindsOf(response)
	after.lateFirstChance = 1
	ask(after)
}

// deliverLate delivers the late messages of one kind, to one node or to all.
func (a *adversary) deliverLate() {
	a.hideDecisionsFrom(steer.Everyone)
	receivers := a.oneOf(steer.Everyone, steer.Everyone, paxos.AddressesOf(a.oneOf(a.Nodes...)))
	x := a.beginExchange(a.last.actor, receivers)
	x.lateKinds = steer.KindsOf(a.oneOf(steer.Accept, steer.Accept, steer.Accept, steer.Accept,
		steer.Prepare, steer.Propose, steer.Accepted))
	x.lateFirstChance = 1
	x.deliverAll()
}

// changeMembers makes up to three changes of the members at once. One node, the laggard, stops
// learning decisions at the slot lagsFrom, before they have all taken effect, and so keeps counting
// the quorums of earlier members. A change takes effect Alpha slots after it is decided.
func (a *adversary) changeMembers() {
	leader := a.chooseInformed()
	a.hideDecisionsFrom(steer.Nobody)
	a.laggard = a.oneOf(a.Nodes...)
	a.lagsFrom = paxos.Slot(a.View.Slots() + 1 + a.Random.IntN(3+a.plan.Cluster.Alpha))
	x := a.beginExchange(leader, steer.Everyone)
	x.stepsLeft = 400
	x.campaign()

	x.block(steer.Accept, steer.Everyone)
	joiners := slices.DeleteFunc(a.shuffled(a.Nodes), func(n paxos.Address) bool { return a.LeaderRole(n) != nil })
	for i := range a.oneOf(1, 2, 2, 3) {
		if i < len(joiners) {
			x.fire(joiners[i], paxos.Retransmit)
			x.fire(joiners[i], paxos.CatchupTimeout)
		} else if len(joiners) == 0 || a.OneIn(4) {
			x.proposeRemoval(a.oneOf(a.Nodes...))
			x.deliverAll()
		}
	}
	x.block(steer.Accept, steer.Nobody)
	x.deliverAll()
	for _, node := range joiners {
		x.fire(node, paxos.CatchupTimeout)
	}

	// The new members get a command decided, if possible without the node that lags.
	a.victim = paxos.AddressesOf(a.laggard)
	leader = a.chooseInformed()
	a.hideDecisionsFrom(a.victim)
	x = a.beginExchange(leader, a.chooseQuorum(leader))
	x.campaign()
	a.propose(x)
}
