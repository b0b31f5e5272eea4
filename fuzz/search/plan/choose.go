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
	if lagging := p.Lagging(p.last.actor).List(); len(lagging) > 0 && !p.OneIn(3) {
		return p.oneOf(lagging...)
	}
	return p.oneOf(p.Nodes...)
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
	return p.oneOf(leaders...)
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

// chooseGroup returns a set of nodes that includes the actor: most often a bare majority of the
// members that it knows, and otherwise one member less, the leader alone, or all.
func (p *player) chooseGroup(actor paxos.Address) paxos.Addresses {
	members := p.MembersAt(actor)
	majority := members.Len()/2 + 1
	size := p.oneOf(majority, majority, majority, majority, majority, majority-1, 1, len(p.Nodes))
	group := paxos.AddressesOf(actor)
	order := p.shuffled(p.Nodes)
	if p.OneIn(2) {
		// An adversary prefers the nodes that cannot correct the leader.
		slices.SortStableFunc(order, func(a, b paxos.Address) int {
			return p.knowsBetter(a, actor) - p.knowsBetter(b, actor)
		})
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

// knowsBetter counts what a node could tell the actor: a later decision, and a higher ballot. If
// one of the two nodes is down or not yet a voter, the count is the highest, 2.
func (p *player) knowsBetter(a, actor paxos.Address) (reasons int) {
	n, leader := p.View.Node(a), p.View.Node(actor)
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

// chooseRival returns a node other than the actor, if there is one.
func (p *player) chooseRival(actor paxos.Address) paxos.Address {
	return p.Nodes[(int(actor)+p.Random.IntN(max(1, len(p.Nodes)-1)))%len(p.Nodes)]
}

// chooseInformed returns a node that has executed the most slots, and among several a leader. It
// leaves out the adversary's victim, the node that is to learn no decision.
func (a *adversary) chooseInformed() paxos.Address {
	best, highest := a.last.actor, paxos.Slot(0)
	for _, node := range a.shuffled(a.Nodes) {
		l := a.LeaderRole(node)
		if l == nil || a.victim.Has(node) {
			continue
		}
		score := 2 * a.View.Node(node).Replica.Slot
		if l.Leads() {
			score++
		}
		if score > highest {
			best, highest = node, score
		}
	}
	return best
}

// chooseQuorum returns the actor and a bare majority of the members that it knows. It often avoids
// other leaders, which then do not notice that they are deposed.
func (p *player) chooseQuorum(actor paxos.Address) paxos.Addresses {
	members := p.MembersAt(actor)
	order := p.shuffled(members.List())
	if p.OneIn(2) {
		reasonsToAvoid := func(a paxos.Address) int {
			if l := p.LeaderRole(a); l != nil && l.Active {
				return 1 + p.knowsBetter(a, actor)
			}
			return p.knowsBetter(a, actor)
		}
		slices.SortStableFunc(order, func(a, b paxos.Address) int { return reasonsToAvoid(a) - reasonsToAvoid(b) })
	}
	group := paxos.AddressesOf(actor)
	for _, a := range order {
		if 2*(group&members).Len() <= members.Len() {
			group = group.With(a)
		}
	}
	return group
}
