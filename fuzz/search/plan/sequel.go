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
// Each episode hides decisions from some nodes, blocks some kinds of messages, and then lets the
// node p.actor act. beginExchange limits the receivers to a group, and makes the messages in flight
// late: they arrive only if their kind is in p.lateKinds.

// chooseSequel returns the function that plays each episode. A run has only a few kinds of
// episodes, because most harm needs one kind several times in a row.
func (p *player) chooseSequel() func() {
	a := p.adversary
	// Late messages arrive only when an episode asks for them, but then even from old ballots.
	p.style.late = 0
	a.deliversOvertaken = true
	p.actor = p.chooseLeader()
	hidesVotes := !p.OneIn(4)
	contest := func() { p.contest(hidesVotes) }
	episodes := []func(){contest, contest}
	for range p.Random.IntN(4) {
		episodes = append(episodes, oneOf(p, p.interrupt, p.interrupt, p.changeMembers, p.changeMembers,
			p.deliverLate, p.restartFollowers, p.checkpoint, p.playAdversary))
	}
	return func() {
		p.RestartAll()
		oneOf(p, episodes...)()
		if !a.decidedTwice && len(p.uninformed()) > 0 && !p.OneIn(4) {
			p.deliverLate() // a decision is at stake
		}
	}
}

// contest lets a node run both phases: phase 1 with one set of nodes, and phase 2 with another.
//
// If hidesVotes is set, phase 1 avoids the nodes that hold the latest vote, and the node that has
// missed most elections. A leader then mostly gets a single vote, until the slot has votes for two
// values. The votes that finally decide the slot overlap the promises as little as possible.
func (p *player) contest(hidesVotes bool) {
	latest, hasTwoValues := p.latestVoters()
	order := p.shuffled(p.Nodes)
	if hidesVotes {
		order = withLast(withLast(order, p.lowestPromiser()), latest|p.furthestAhead())
	}
	p.actor = order[0]
	if l := p.LeaderRole(p.actor); l != nil && l.Leads() && !p.OneIn(4) {
		p.restart(p.actor) // so that it takes a new ballot
	}

	// Phase 1. The complement ^members is the set of the nodes that are no members.
	members := p.MembersAt(p.actor)
	majority := members.Len()/2 + 1
	promisers := paxos.AddressesOf(withLast(order, ^members)[:majority]...).With(p.actor)

	others := steer.AllBut(p.actor)
	someOthers := others & paxos.Addresses(p.Random.Uint32())
	p.hideDecisionsFrom(p.adversary.victim | oneOf(p, steer.Everyone, steer.Everyone, others, someOthers))
	p.beginExchange(promisers)
	p.block(steer.Accept, steer.Everyone)
	p.campaign()

	// Phase 2.
	order = p.shuffled(p.Nodes)
	voteCount := oneOf(p, 1, majority-1, majority, majority)
	switch {
	case !hidesVotes: // the random order and count stay
	case hasTwoValues != p.OneIn(4): // mostly if there are two values, and sometimes if there are not
		order, voteCount = withLast(withLast(order, promisers), latest), majority
	default:
		order, voteCount = withLast(order, ^promisers), 1
	}
	voters := paxos.AddressesOf(withLast(order, ^members)[:voteCount]...)
	p.group = steer.Everyone
	p.block(steer.Prepare, steer.Everyone)
	p.block(steer.Accept, ^voters)
	p.deliverAll()
	if l := p.LeaderRole(p.actor); l != nil && l.Active && !p.Lagging(p.actor).Has(p.actor) {
		p.propose()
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
	ahead := paxos.AddressesOf(p.Nodes...) &^ p.Lagging(p.actor)
	if ahead.Len() == len(p.Nodes) {
		return 0 // none is ahead of another
	}
	return ahead
}

// interrupt restarts a node that waits for responses. The node then asks again, and first gets the
// responses to the requests that it sent before the restart.
func (p *player) interrupt() {
	response := oneOf(p, steer.Promise, steer.Promise, steer.Accepted)
	if p.plan.Cluster.Reads && p.OneIn(3) {
		response = steer.Told
	}
	ask := func() {
		if response == steer.Told {
			p.callRead(p.actor)
			p.deliverAll()
			return
		}
		p.campaign()
		if l := p.LeaderRole(p.actor); l != nil && l.Active {
			p.propose()
		}
	}
	// A node that is ahead has the most to forget.
	p.actor = withLast(p.shuffled(p.Nodes), oneOf(p, steer.Nobody, p.Lagging(p.actor)))[0]
	p.hideDecisionsFrom(steer.Everyone)
	p.beginExchange(steer.Everyone)
	p.block(response, steer.Everyone)
	ask()

	p.restart(p.actor)
	p.beginExchange(steer.Everyone)
	p.lateKinds = steer.KindsOf(response)
	p.lateFirstChance = 1
	ask()
}

// deliverLate delivers the late messages of one kind, to one node or to all.
func (p *player) deliverLate() {
	p.hideDecisionsFrom(steer.Everyone)
	p.beginExchange(oneOf(p, steer.Everyone, steer.Everyone, paxos.AddressesOf(oneOf(p, p.Nodes...))))
	p.lateKinds = steer.KindsOf(oneOf(p, steer.Accept, steer.Accept, steer.Accept, steer.Accept,
		steer.Prepare, steer.Propose, steer.Accepted))
	p.lateFirstChance = 1
	p.deliverAll()
}

// changeMembers makes up to three changes of the members at once. One node, the laggard, stops
// learning decisions at the slot lagsFrom, before they have all taken effect, and so keeps counting
// the quorums of earlier members. A change takes effect Alpha slots after it is decided.
func (p *player) changeMembers() {
	a := p.adversary
	p.actor = p.chooseInformed()
	p.hideDecisionsFrom(steer.Nobody)
	a.laggard = oneOf(p, p.Nodes...)
	a.lagsFrom = paxos.Slot(p.View.Slots() + 1 + p.Random.IntN(3+p.plan.Cluster.Alpha))
	p.beginExchange(steer.Everyone)
	p.stepsLeft = 400
	p.campaign()

	p.block(steer.Accept, steer.Everyone)
	joiners := slices.DeleteFunc(p.shuffled(p.Nodes), func(a paxos.Address) bool { return p.LeaderRole(a) != nil })
	for i := range oneOf(p, 1, 2, 2, 3) {
		if i < len(joiners) {
			p.fire(joiners[i], paxos.Retransmit)
			p.fire(joiners[i], paxos.CatchupTimeout)
		} else if len(joiners) == 0 || p.OneIn(4) {
			p.proposeRemoval(oneOf(p, p.Nodes...))
			p.deliverAll()
		}
	}
	p.block(steer.Accept, steer.Nobody)
	p.deliverAll()
	for _, node := range joiners {
		p.fire(node, paxos.CatchupTimeout)
	}

	// The new members get a command decided, if possible without the node that lags.
	a.victim = paxos.AddressesOf(a.laggard)
	p.actor = p.chooseInformed()
	p.hideDecisionsFrom(a.victim)
	p.beginExchange(p.chooseQuorum())
	p.campaign()
	p.propose()
}
