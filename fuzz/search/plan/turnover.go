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
// An exchange is a period in which one node acts, and only a group of nodes receives messages. The
// adversary's laggard is a node that learns no decision from the slot lagsFrom on.

// playTurnover plays one episode.
func (a *adversary) playTurnover() {
	a.RestartAll()
	a.victim = steer.Nobody
	a.laggard = 0
	var involved []paxos.Address   // the nodes that some unfinished work depends on
	restartsAt := a.Random.IntN(4) // a node restarts before, during or after the leaders' work
	if a.OneIn(2) {
		involved = a.strandCandidate()
		restartsAt = -1 // the candidate's restarts take its place
	}

	leader := a.chooseIncumbent()
	if len(involved) == 0 || a.OneIn(4) {
		involved = []paxos.Address{leader, a.oneOf(a.Nodes...)}
	}
	a.changeSeat(leader, a.oneOf(involved...))
	for i := range 3 {
		if i == restartsAt {
			a.restartOne()
		}
		if i == 0 || a.OneIn(2) {
			a.oneOf(a.proposeAhead, a.proposeAhead, a.proposeAhead, a.proposeAhead, a.playEpisode)()
		}
	}
	if restartsAt == 3 {
		a.restartOne()
	}
}

// strandCandidate lets a node that does not lead begin phase 1 with too few nodes, and returns the
// others that have promised. The node first fails a few times, as one that is cut off does, so its
// ballot stays above the next ones of the leader.
func (a *adversary) strandCandidate() []paxos.Address {
	candidate := a.chooseCandidate()
	a.last.actor = candidate // chooseIncumbent returns it if no node has a vote yet
	self := paxos.AddressesOf(candidate)
	a.hideDecisionsFrom(steer.Nobody)
	for range a.Random.IntN(5) {
		a.beginExchange(candidate, steer.Nobody).campaign()
		a.restart(candidate)
	}

	members := a.MembersAt(candidate)
	order := withLast(a.shuffled(members.List()), paxos.AddressesOf(a.chooseIncumbent())|a.oneOf(steer.Nobody, self))
	promisers := paxos.AddressesOf(order[:members.Len()/2]...)
	x := a.beginExchange(candidate, promisers|self)
	x.block(steer.Prepare, ^promisers)
	x.lateKinds = 0
	x.campaign()
	return (promisers &^ self).List()
}

// chooseIncumbent returns a node that leads, or else one that has executed most.
func (a *adversary) chooseIncumbent() paxos.Address {
	for _, node := range a.shuffled(a.Nodes) {
		if l := a.LeaderRole(node); l != nil && l.Leads() {
			return node
		}
	}
	return a.chooseInformed()
}

// beginUnopposed begins an exchange among all nodes, in which the actor asks none that has promised
// a higher ballot. Now and then it does, so that an election follows.
func (a *adversary) beginUnopposed(actor paxos.Address) *exchange {
	x := a.beginExchange(actor, steer.Everyone)
	x.stepsLeft = 200
	l := a.LeaderRole(actor)
	if l == nil || a.OneIn(8) {
		return x
	}
	x.lateKinds &^= steer.KindsOf(steer.Prepare, steer.Preempted)
	var opponents paxos.Addresses
	for _, node := range a.Nodes {
		if n := a.View.Node(node); n != nil && n.Acceptor != nil && l.BallotNum.Less(n.Acceptor.BallotNum) {
			opponents = opponents.With(node)
		}
	}
	x.block(steer.Prepare, opponents)
	x.block(steer.Accept, opponents)
	return x
}

// changeSeat has the leader remove a member, or admit a new disk. That is the node's own, after it
// has lost the old one, or that of a node that waits to join. In half of the changes, one node
// stops learning before the change takes effect.
func (a *adversary) changeSeat(leader, node paxos.Address) {
	joiner := a.nonvoter()
	switch isMember := a.MembersAt(leader).Has(node); {
	case joiner != 0 && !a.OneIn(4): // admit the node that waits
	case isMember && a.OneIn(2), !a.loseDisk(node):
		joiner = 0 // remove node
	default: // admit the new disk of node
		joiner = node
		leader = a.chooseIncumbent()
	}

	a.hideDecisionsFrom(steer.Nobody)
	a.beginUnopposed(leader).campaign()
	if a.OneIn(2) {
		a.laggard = a.oneOf(leader, a.oneOf(a.Nodes...))
		a.lagsFrom = paxos.Slot(a.View.Slots() + 2 + a.Random.IntN(max(1, a.plan.Cluster.Alpha-1)))
	}
	x := a.beginUnopposed(leader)
	if joiner == 0 {
		x.proposeRemoval(node)
		x.deliverAll()
		return
	}
	for i := 0; i < 4 && a.LeaderRole(joiner) == nil; i++ {
		x.fire(joiner, paxos.Retransmit) // it asks to join
		x.fire(leader, paxos.Heartbeat)
		x.fire(joiner, paxos.CatchupTimeout) // it asks for what it has missed, and for its vote
	}
}

// loseDisk is EraseDisk, but tries harder. The simulator spares a disk only if the other nodes'
// checkpoints show that they are a quorum, and in a short run most checkpoints are too old for
// that.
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
func (a *adversary) proposeAhead() {
	leader := a.last.actor
	if l := a.LeaderRole(leader); l == nil || !l.Active || a.OneIn(4) {
		leader = a.chooseIncumbent()
	}
	a.hideDecisionsFrom(steer.Nobody)
	x := a.beginUnopposed(leader)
	x.campaign()
	x.retransmit() // the slots whose members it has only just learned

	a.hideDecisionsFrom(a.oneOf(steer.Everyone, steer.Everyone, steer.AllBut(leader)))
	x = a.beginUnopposed(leader)
	x.reorder = true
	if a.plan.Cluster.Reads && a.OneIn(4) {
		a.callRead(a.oneOf(slices.Concat(a.Nodes, a.Lagging(leader).List())...))
	}
	a.callWrite(leader)
	x.deliverAll()
}
