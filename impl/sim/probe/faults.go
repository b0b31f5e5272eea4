package probe

import (
	"slices"

	"multipaxos/impl/paxos"
)

// This file draws the faults for a stage of a probe, which checks that a call ends while some
// faults stay. It first chooses the spared nodes, which stay connected to each other, and then
// breaks each other node in some way. Nodes that are simply dead are the easy case. The hard one is
// a leader that works for some nodes and not for others, or that seems alive and does not work. So
// the faults often aim at the links between the leader and the focus, which is the node at which
// the probe is likely to call.

// drawLastFaults draws the faults under which the probe's call must end.
func (p *Planner) drawLastFaults(c Cluster, s *Stage) { p.drawFaults(c, s, true) }

// drawFaults chooses the spared nodes, and breaks the others. The last faults spare a majority, and
// move the focus into it.
func (p *Planner) drawFaults(c Cluster, s *Stage, areLast bool) {
	switch {
	case p.oneIn(6):
		p.spared = c.all() // no faults
	case !areLast && p.oneIn(4):
		p.spared = paxos.Addresses(p.random.Uint32()) & c.all() // any set, perhaps no majority
	default:
		p.spared = p.drawMajority(c)
	}
	if voters := c.Voters(p.spared); areLast && voters != 0 && !voters.Has(p.focus) {
		p.focus = oneOf(p, voters.List()...)
	}

	// Most nodes break in the usual way. s.cut takes the nodes that a cannot reach, and then those
	// that cannot reach a. oneOf draws one of its arguments, so a repeated one is more likely.
	focus, usual := paxos.AddressesOf(p.focus), p.drawBreakage()
	aimsAtLeader := areLast && p.oneIn(2)
	for _, a := range (c.all() &^ p.spared).List() {
		switch {
		case aimsAtLeader && a == c.leader(): // only the focus loses the leader
			s.cut(a, oneOf(p, focus, 0), oneOf(p, focus, focus, focus, 0))
		case aimsAtLeader && c.isActive(a): // a former leader never learns that it is deposed
			s.cut(a, 0, c.all())
		default:
			p.breakNode(oneOf(p, usual, usual, p.drawBreakage()), c, s, a)
		}
	}
	s.Cut = slices.DeleteFunc(s.Cut, func(l Link) bool { return s.Down.Has(l.From) || s.Down.Has(l.To) })
}

// A breakage is a way to break a node that is not spared.
type breakage int

const (
	dead        breakage = iota // it is down
	deaf                        // it hears one node at most
	mute                        // one node at most hears it
	cutBothWays                 // some of its links are cut both ways
	cutOneWay                   // some directions of its links are cut
	breakages                   // their number
)

func (p *Planner) drawBreakage() breakage { return breakage(p.random.IntN(int(breakages))) }

// breakNode adds the faults of the node a to a stage.
func (p *Planner) breakNode(how breakage, c Cluster, s *Stage, a paxos.NodeID) {
	some := func() paxos.Addresses { return paxos.Addresses(p.random.Uint32()) & c.all() }
	most := c.all() &^ paxos.AddressesOf(p.anyNode(c))
	switch how {
	case dead:
		s.Down = s.Down.With(a)
	case deaf:
		s.cut(a, 0, most)
	case mute:
		s.cut(a, most, 0)
	case cutBothWays:
		peers := some()
		peers |= some() // three quarters of the nodes, on average
		s.cut(a, peers, peers)
	case cutOneWay:
		s.cut(a, some(), some())
	}
}

// cut cuts the links that lead from a to some nodes, and from others to a.
func (s *Stage) cut(a paxos.NodeID, to, from paxos.Addresses) {
	for _, b := range (to | from).List() {
		for _, l := range []Link{{a, b}, {b, a}} {
			isOutbound, isInbound := l.From == a && to.Has(b), l.To == a && from.Has(b)
			isNamed := isOutbound || isInbound
			if isNamed && a != b && !slices.Contains(s.Cut, l) {
				s.Cut = append(s.Cut, l)
			}
		}
	}
}

// drawMajority returns a bare majority, which needs each of its nodes, or all running nodes if
// those are no majority. It usually leaves out the leader.
func (p *Planner) drawMajority(c Cluster) paxos.Addresses {
	order := c.running().List()
	p.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	if !p.oneIn(4) {
		active := slices.DeleteFunc(slices.Clone(order), func(a paxos.NodeID) bool { return !c.isActive(a) })
		order = slices.Concat([]paxos.NodeID{c.leader()}, active, order) // the first nodes are left out first
	}
	return p.majorityWithout(c, order)
}

// majorityWithout leaves out each of the nodes in turn, unless the majority needs it, or it is the
// learner that will call.
func (p *Planner) majorityWithout(c Cluster, order []paxos.NodeID) paxos.Addresses {
	set := c.running()
	for _, a := range order {
		if rest := set &^ paxos.AddressesOf(a); rest != set && a != p.learner && c.Voters(rest) != 0 {
			set = rest
		}
	}
	return set
}
