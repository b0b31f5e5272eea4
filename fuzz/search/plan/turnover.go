package plan

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
)

// This file has the episodes of a turnover: an adversarial plan (see adversary.go) that changes the
// membership about as often as it restarts nodes. An episode is one scene of a simulated run.
//
// Other plans seldom change the members, and mostly let a change complete before anything else
// happens. But a change is dangerous while other work spans it: the promises and votes that a node
// has collected may be those of a member that leaves or loses its disk, and one leader proposes for
// slots of both memberships. So each episode here begins an election, disturbs the cluster, and
// then lets leaders go on while some node has not yet seen the change take effect.
//
// p.actor is the node that acts. The adversary's laggard is a node that learns no decision from the
// slot lagsFrom on. beginExchange sets the nodes that receive messages.

// playTurnover plays one episode.
func (p *player) playTurnover() {
	p.RestartAll()
	a := p.adversary
	a.victim = steer.Nobody
	a.laggard = 0
	var involved []paxos.Address   // the nodes that some unfinished work depends on
	restartsAt := p.Random.IntN(4) // a node restarts before, during or after the leaders' work
	if p.OneIn(2) {
		involved = p.strandCandidate()
		restartsAt = -1 // the candidate's restarts take its place
	}

	p.actor = p.chooseIncumbent()
	if len(involved) == 0 || p.OneIn(4) {
		involved = []paxos.Address{p.actor, oneOf(p, p.Nodes...)}
	}
	p.changeSeat(oneOf(p, involved...))
	for i := range 3 {
		if i == restartsAt {
			p.restartOne()
		}
		if i == 0 || p.OneIn(2) {
			oneOf(p, p.proposeAhead, p.proposeAhead, p.proposeAhead, p.proposeAhead, p.playAdversary)()
		}
	}
	if restartsAt == 3 {
		p.restartOne()
	}
}

// strandCandidate lets a node that does not lead begin phase 1 with too few nodes, and returns the
// others that have promised. The node first fails a few times, as one that is cut off does, so its
// ballot stays above the next ones of the leader.
func (p *player) strandCandidate() []paxos.Address {
	p.actor = p.chooseCandidate()
	self := paxos.AddressesOf(p.actor)
	p.hideDecisionsFrom(steer.Nobody)
	for range p.Random.IntN(5) {
		p.beginExchange(steer.Nobody)
		p.campaign()
		p.restart(p.actor)
	}

	members := p.MembersAt(p.actor)
	order := withLast(p.shuffled(members.List()), paxos.AddressesOf(p.chooseIncumbent())|oneOf(p, steer.Nobody, self))
	promisers := paxos.AddressesOf(order[:members.Len()/2]...)
	p.beginExchange(promisers | self)
	p.block(steer.Prepare, ^promisers)
	p.lateKinds = 0
	p.campaign()
	return (promisers &^ self).List()
}

// chooseIncumbent returns a node that leads, or else one that has executed most.
func (p *player) chooseIncumbent() paxos.Address {
	for _, a := range p.shuffled(p.Nodes) {
		if l := p.LeaderRole(a); l != nil && l.Leads() {
			return a
		}
	}
	return p.chooseInformed()
}

// beginUnopposed begins an exchange among all nodes, in which p.actor asks none that has promised
// a higher ballot. Now and then it does, so that an election follows.
func (p *player) beginUnopposed() {
	p.beginExchange(steer.Everyone)
	p.stepsLeft = 200
	l := p.LeaderRole(p.actor)
	if l == nil || p.OneIn(8) {
		return
	}
	p.lateKinds &^= steer.KindsOf(steer.Prepare, steer.Preempted)
	for _, a := range p.Nodes {
		if n := p.View.Node(a); n != nil && n.Acceptor != nil && l.BallotNum.Less(n.Acceptor.BallotNum) {
			p.block(steer.Prepare, p.blocked[steer.Prepare].With(a))
			p.block(steer.Accept, p.blocked[steer.Accept].With(a))
		}
	}
}

// changeSeat has p.actor remove a member, or admit a new disk. That is the node's own, after it
// has lost the old one, or that of a node that waits to join. In half of the changes, one node stops
// learning before the change takes effect.
func (p *player) changeSeat(node paxos.Address) {
	a := p.adversary
	joiner := p.nonvoter()
	switch isMember := p.MembersAt(p.actor).Has(node); {
	case joiner != 0 && !p.OneIn(4): // admit the node that waits
	case isMember && p.OneIn(2), !p.loseDisk(node):
		joiner = 0 // remove node
	default: // admit the new disk of node
		joiner = node
		p.actor = p.chooseIncumbent()
	}

	p.hideDecisionsFrom(steer.Nobody)
	p.beginUnopposed()
	p.campaign()
	if p.OneIn(2) {
		a.laggard = oneOf(p, p.actor, oneOf(p, p.Nodes...))
		a.lagsFrom = paxos.Slot(p.View.Slots() + 2 + p.Random.IntN(max(1, p.plan.Cluster.Alpha-1)))
	}
	p.beginUnopposed()
	if joiner == 0 {
		p.proposeRemoval(node)
		p.deliverAll()
		return
	}
	for i := 0; i < 4 && p.LeaderRole(joiner) == nil; i++ {
		p.fire(joiner, paxos.Retransmit) // it asks to join
		p.fire(p.actor, paxos.Heartbeat)
		p.fire(joiner, paxos.CatchupTimeout) // it asks for what it has missed, and for its vote
	}
}

// loseDisk is EraseDisk, but tries harder. The simulator spares a disk only if the other nodes'
// checkpoints show that they are a quorum, and in a short run most checkpoints are too old for that.
func (p *player) loseDisk(node paxos.Address) bool {
	for _, a := range slices.Repeat(p.Nodes, 2) { // a node's first checkpoint may be of an earlier state
		if p.View.Spared(node) {
			break
		}
		p.Checkpoint(a)
	}
	return p.EraseDisk(node)
}

// proposeAhead lets a client call at a leader, even if that still waits for earlier slots, and
// hides the decision. The adversary grants no more votes than the leader takes for enough.
func (p *player) proposeAhead() {
	if l := p.LeaderRole(p.actor); l == nil || !l.Active || p.OneIn(4) {
		p.actor = p.chooseIncumbent()
	}
	p.hideDecisionsFrom(steer.Nobody)
	p.beginUnopposed()
	p.campaign()
	p.retransmit() // the slots whose members it has only just learned

	p.hideDecisionsFrom(oneOf(p, steer.Everyone, steer.Everyone, steer.AllBut(p.actor)))
	p.beginUnopposed()
	p.reorder = true
	if p.plan.Cluster.Reads && p.OneIn(4) {
		p.callRead(oneOf(p, slices.Concat(p.Nodes, p.Lagging(p.actor).List())...))
	}
	p.callWrite(p.actor)
	p.deliverAll()
}
