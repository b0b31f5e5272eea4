package plan

import (
	"slices"

	"multipaxos/impl/paxos"
)

// This file chooses the nodes that take part in an episode: the actor, which campaigns, proposes
// or reads, and the group of nodes that can receive messages.
//
// A uniform choice would seldom be dangerous. So the choices look at the nodes' states, and often
// prefer a deposed leader, a reader that is behind, or a bare majority that cannot correct its
// leader.

// chooseReader returns a node, most often one that lags.
func (p *player) chooseReader() paxos.Address {
	if lagging := p.Lagging(p.actor).List(); len(lagging) > 0 && !p.OneIn(3) {
		return oneOf(p, lagging...)
	}
	return oneOf(p, p.Nodes...)
}

// chooseLeader returns a node that is active (in phase 2) or scouting (in phase 1), or else a
// candidate. A deposed leader is as likely as the current one.
func (p *player) chooseLeader() paxos.Address {
	var leaders []paxos.Address
	for _, a := range p.Nodes {
		if l := p.LeaderRole(a); l != nil && (l.Active || l.Scout != nil) {
			leaders = append(leaders, a)
		}
	}
	if len(leaders) == 0 {
		return p.chooseCandidate()
	}
	return oneOf(p, leaders...)
}

// chooseCandidate returns a node that could lead but does not, or else any node.
func (p *player) chooseCandidate() paxos.Address {
	first := p.Random.IntN(len(p.Nodes))
	for i := range p.Nodes {
		a := p.Nodes[(first+i)%len(p.Nodes)]
		if l := p.LeaderRole(a); l != nil && !l.Leads() {
			return a
		}
	}
	return p.Nodes[first]
}

// chooseGroup returns a set of nodes that includes p.actor: most often a bare majority of the
// members that it knows, and otherwise one member less, the leader alone, or all.
func (p *player) chooseGroup() paxos.Addresses {
	members := p.MembersAt(p.actor)
	majority := members.Len()/2 + 1
	size := oneOf(p, majority, majority, majority, majority, majority, majority-1, 1, len(p.Nodes))
	group := paxos.AddressesOf(p.actor)
	order := p.shuffled(p.Nodes)
	if p.OneIn(2) {
		// An adversary prefers the nodes that cannot correct the leader.
		slices.SortStableFunc(order, func(a, b paxos.Address) int { return p.knowsBetter(a) - p.knowsBetter(b) })
	}
	for _, a := range order {
		joins := (group & members).Len() < size
		if !members.Has(a) {
			joins = p.OneIn(2)
		}
		if joins {
			group = group.With(a)
		}
	}
	return group
}

// knowsBetter counts what a node could tell p.actor: a later decision, and a higher ballot. If one
// of the two nodes is down or not yet a voter, the count is the highest, 2.
func (p *player) knowsBetter(a paxos.Address) (reasons int) {
	n, leader := p.View.Node(a), p.View.Node(p.actor)
	if n == nil || leader == nil || n.Leader == nil || leader.Leader == nil {
		return 2
	}
	if leader.Replica.Slot < n.Replica.Slot {
		reasons++
	}
	if leader.Leader.Active && leader.Leader.BallotNum.Less(n.Acceptor.BallotNum) {
		reasons++
	}
	return reasons
}

// nonvoter returns a node whose disk has never been a voter, or 0.
func (p *player) nonvoter() paxos.Address {
	for _, a := range p.Nodes {
		if p.LeaderRole(a) == nil {
			return a
		}
	}
	return 0
}

// chooseRival returns a node other than p.actor, if there is one.
func (p *player) chooseRival() paxos.Address {
	return p.Nodes[(int(p.actor)+p.Random.IntN(max(1, len(p.Nodes)-1)))%len(p.Nodes)]
}

// chooseInformed returns a node that is not the victim and has executed the most slots. Among
// several, it prefers a leader.
func (p *player) chooseInformed() paxos.Address {
	best, highest := p.actor, paxos.Slot(0)
	for _, a := range p.shuffled(p.Nodes) {
		l := p.LeaderRole(a)
		if l == nil || p.adversary.victim.Has(a) {
			continue
		}
		score := 2 * p.View.Node(a).Replica.Slot
		if l.Leads() {
			score++
		}
		if score > highest {
			best, highest = a, score
		}
	}
	return best
}

// chooseQuorum returns p.actor and a bare majority of the members that it knows. It often avoids
// other leaders, which then do not notice that they are deposed.
func (p *player) chooseQuorum() paxos.Addresses {
	members := p.MembersAt(p.actor)
	order := p.shuffled(members.List())
	if p.OneIn(2) {
		reasonsToAvoid := func(a paxos.Address) int {
			if l := p.LeaderRole(a); l != nil && l.Active {
				return 1 + p.knowsBetter(a)
			}
			return p.knowsBetter(a)
		}
		slices.SortStableFunc(order, func(a, b paxos.Address) int { return reasonsToAvoid(a) - reasonsToAvoid(b) })
	}
	group := paxos.AddressesOf(p.actor)
	for _, a := range order {
		if 2*(group&members).Len() <= members.Len() {
			group = group.With(a)
		}
	}
	return group
}
