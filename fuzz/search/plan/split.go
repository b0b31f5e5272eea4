package plan

import (
	"math/rand/v2"
	"slices"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file has the episodes of a split plan, each of which is one partition of the network.
//
// In other plans, the nodes that are cut off do nothing. In a split plan, both sides of a partition
// go on working, each under a leader of its own, and single kinds of messages leak across. A node
// thus learns one fact about the other side without the rest: a deposed leader may learn a
// decision, but not the ballot that made it. A rule that infers too much from such a fact then does
// harm, even if the specification has the same rule. The sides may have any size, so the plan
// assumes nothing about quorums.
//
// Each side works in an exchange: a period in which only its nodes receive messages.
// markPendingLate makes the messages in flight late. They then arrive only in an exchange that
// lists their kind in its lateKinds.

// NewSplit returns a split plan with this many partitions, one after another.
func NewSplit(seed uint64, partitions int) Plan {
	r := rand.New(rand.NewPCG(seed, 3))
	p := New(r.Uint32()).Extend(r, 0, partitions)
	p.Split = true
	p.SkipEnds = true

	sizes := []int{2, 3, 3, 4, 4, 5, 5, 5, 5, 5} // mostly enough for a follower on each side
	p.Cluster = episode.Resize(p.Cluster, sizes[r.IntN(len(sizes))])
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
	p.RestartAll()
	leader := p.chooseLeader()
	p.settle(leader, steer.Everyone)

	p.markPendingLate()
	beganAtID := p.lastLateID
	sides := p.chooseSides(leader)
	for _, s := range sides {
		if !p.OneIn(6) {
			p.markPendingLate()
			p.workOn(s)
		}
	}
	for range 1 + p.Random.IntN(3) {
		p.markPendingLate()
		s := p.oneOf(sides[0], sides[0], sides[1]) // the old leader's side has more to learn
		p.leakTo(s, beganAtID)
		p.workOn(s)
	}

	if p.OneIn(3) {
		p.restartFollowers() // a wrong record does harm only once it is read back
	}
	healed := p.begin(exchange{
		actor: p.last.actor, group: steer.Everyone, stepsLeft: 200, lateKinds: steer.AllKinds, lateFirstChance: 0.3,
	})
	healed.deliverAll()
	for _, a := range p.Nodes {
		healed.fire(a, paxos.CatchupTimeout) // a gap in the log would block the next partition
	}
}

// chooseSides separates a leader and some followers, the first side, from the other nodes.
func (p *player) chooseSides(leader paxos.Address) [2]side {
	others := p.shuffled((paxos.AddressesOf(p.Nodes...) & steer.AllBut(leader)).List())
	if len(others) == 0 {
		return [2]side{{steer.Everyone, leader}, {steer.Everyone, leader}}
	}
	followers := p.oneOf((len(others)-1)/2, p.Random.IntN(len(others))) // often about half of the nodes
	old := paxos.AddressesOf(others[:followers]...).With(leader)
	return [2]side{{old, leader}, {^old, others[followers]}}
}

// workOn lets one side elect its leader and serve its clients. Late messages do not arrive.
func (p *player) workOn(s side) {
	x := p.begin(exchange{actor: s.leader, group: s.nodes, stepsLeft: 100})
	if p.OneIn(4) {
		x = p.connect(s.leader, s.nodes) // it may lose or block messages within the side
		x.lateKinds = 0
	}
	x.deliverAll()
	if p.Chance(p.style.fault / 4) {
		p.injectFault()
	}

	x.campaign()
	if p.OneIn(3) {
		x.retransmit()
	}
	for range p.oneOf(1, 1, 2) {
		p.callWrite(p.oneOf(s.leader, s.leader, p.nodeOf(s)))
		x.deliverAll()
	}
	if p.plan.Cluster.Reads {
		p.callRead(p.nodeOf(s))
		x.deliverAll()
	}
	if p.OneIn(3) {
		x.idle()
	}
}

func (p *player) nodeOf(s side) paxos.Address {
	return p.oneOf((s.nodes & paxos.AddressesOf(p.Nodes...)).List()...)
}

// leakTo picks one node of a side, and delivers its withheld messages of one kind. It draws the
// kind from those that the other side has sent to the node since the partition began, that is, with
// an ID above beganAtID. All kinds are equally likely, however many messages each has.
func (p *player) leakTo(s side, beganAtID uint64) {
	to := p.oneOf(s.leader, p.nodeOf(s))
	var waiting []steer.Kind
	for rank := range p.Ranks() {
		e := p.View.Pending(rank)
		crosses := e.Kind == sim.Message && e.ID > beganAtID && e.Node == to && !s.nodes.Has(e.Envelope.From)
		if k := steer.KindOf(e.Envelope.Message); crosses && !slices.Contains(waiting, k) {
			waiting = append(waiting, k)
		}
	}
	if len(waiting) > 0 {
		leaked := steer.KindsOf(p.oneOf(waiting...))
		x := p.begin(exchange{actor: p.last.actor, group: paxos.AddressesOf(to), lateKinds: leaked, stepsLeft: 20})
		x.deliverAll()
	}
}
