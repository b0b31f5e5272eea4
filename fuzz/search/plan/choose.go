package plan

import (
	"slices"

	"multipaxos/impl/paxos"
)

// This file chooses the nodes that take part in an episode: p.leader, the node that the episode is
// about, and the group of nodes that can receive messages.
//
// A uniform choice would seldom be dangerous. So the choices look at the nodes' states, and often
// prefer a deposed leader, a reader that is behind, or a bare majority that cannot correct its
// leader.

// chooseReader returns a node, most often one that lags.
func (p *player) chooseReader() paxos.Address {
	if lagging := p.Lagging(p.leader).List(); len(lagging) > 0 && !p.OneIn(3) {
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

// chooseGroup returns a set of nodes that includes p.leader: most often a bare majority of the
// members that it knows, and otherwise one member less, the leader alone, or all.
func (p *player) chooseGroup() paxos.Addresses {
	members := p.MembersAt(p.leader)
	majority := members.Len()/2 + 1
	size := oneOf(p, majority, majority, majority, majority, majority, majority-1, 1, len(p.Nodes))
	group := paxos.AddressesOf(p.leader)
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

// knowsBetter counts what a node could tell p.leader: a later decision, and a higher ballot. If one
// of the two nodes is down or not yet a voter, the count is the highest, 2.
func (p *player) knowsBetter(a paxos.Address) (reasons int) {
	n, leader := p.View.Node(a), p.View.Node(p.leader)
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
