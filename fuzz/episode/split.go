package episode

import (
	"math/rand/v2"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file has the episodes of a split plan.
//
// Elsewhere, nodes that are cut off do nothing. Here both sides of a partition go on working, each
// under a leader of its own, and single kinds of messages leak across. A node thus learns one fact
// of the other side without the rest: a deposed leader may learn a decision, but not the ballot
// that made it. That is when a rule that infers too much does harm, even if the specification has
// the same rule. The sides have any size, so no quorum is assumed.

// NewSplit returns a split plan with this many partitions, one after another.
func NewSplit(seed uint64, partitions int) Plan {
	r := rand.New(rand.NewPCG(seed, 3))
	p := New(r.Uint32()).Extend(r, 0, partitions)
	p.Split, p.SkipEnds = true, true

	sizes := []int{2, 3, 3, 4, 4, 5, 5, 5, 5, 5} // mostly enough for a follower on each side
	p.Cluster = Resize(p.Cluster, sizes[r.IntN(len(sizes))])
	p.Cluster.Operations = 6 * partitions
	return p
}

// A side is one part of a partition.
type side struct {
	nodes  paxos.Addresses
	leader paxos.Address
}

// playSplit plays one partition, from a cluster that has settled to its healing.
func (p *player) playSplit() {
	p.restartAll()
	p.leader = p.chooseLeader()
	p.settle(everyone)

	p.holdPending()
	sides, began := p.chooseSides(), p.lastHeld
	for _, s := range sides {
		if !p.oneIn(6) {
			p.holdPending()
			p.workOn(s)
		}
	}
	for range 1 + p.random.IntN(3) {
		p.holdPending()
		s := oneOf(p, sides[0], sides[0], sides[1]) // the old side has more to learn
		p.leakTo(s, began)
		p.workOn(s)
	}

	if p.oneIn(3) {
		p.restartFollowers() // a wrong record does harm only once it is read back
	}
	p.links = links{group: everyone, steps: 200, late: allKinds, release: 0.3}
	p.work()
	for _, a := range p.nodes {
		p.fire(a, paxos.CatchupTimeout) // a gap in the log would block the next partition
	}
}

// chooseSides separates p.leader and some followers from the other nodes.
func (p *player) chooseSides() [2]side {
	others := p.shuffled((paxos.AddressesOf(p.nodes...) & allBut(p.leader)).List())
	if len(others) == 0 {
		return [2]side{{everyone, p.leader}, {everyone, p.leader}}
	}
	followers := oneOf(p, (len(others)-1)/2, p.random.IntN(len(others))) // often about half of the nodes
	old := paxos.AddressesOf(others[:followers]...).With(p.leader)
	return [2]side{{old, p.leader}, {^old, others[followers]}}
}

// workOn lets one side elect its leader and serve its clients. Late messages do not arrive.
func (p *player) workOn(s side) {
	p.leader, p.links = s.leader, links{group: s.nodes, steps: 100}
	if p.oneIn(4) {
		p.connect(s.nodes)
		p.late = 0
	}
	p.work()
	if p.chance(p.style.fault / 4) {
		p.injectFault()
	}

	p.campaign()
	if p.oneIn(3) {
		p.retransmit()
	}
	for range oneOf(p, 1, 1, 2) {
		p.call(oneOf(p, p.leader, p.leader, p.nodeOf(s)), false)
		p.work()
	}
	if p.plan.Cluster.Reads {
		p.call(p.nodeOf(s), true)
		p.work()
	}
	if p.oneIn(3) {
		p.idle()
	}
}

func (p *player) nodeOf(s side) paxos.Address {
	return oneOf(p, (s.nodes & paxos.AddressesOf(p.nodes...)).List()...)
}

// leakTo delivers to one node of a side one kind of the messages that the other side has sent since
// the partition began. All kinds are equally likely, however many messages each has.
func (p *player) leakTo(s side, began uint64) {
	to := oneOf(p, s.leader, p.nodeOf(s))
	var waiting []kind
	for rank := range p.ranks() {
		e := p.view.Pending(rank)
		crosses := e.Kind == sim.Message && e.ID > began && e.Node == to && !s.nodes.Has(e.Envelope.From)
		if k := kindOf(e.Envelope.Message); crosses && !slices.Contains(waiting, k) {
			waiting = append(waiting, k)
		}
	}
	if len(waiting) > 0 {
		p.links = links{group: paxos.AddressesOf(to), late: 1 << oneOf(p, waiting...), steps: 20}
		p.work()
	}
}
