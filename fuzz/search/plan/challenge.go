package plan

import (
	"slices"
	"sort"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
)

// This file has the challenge, which is the last episode of an adversarial plan. The earlier ones
// have decided a slot, and have hidden the decision from some nodes, which are called uninformed.
// The challenge gives those nodes every chance to show a bug: to return a stale read, or to get a
// second value decided in the slot.
//
// Each uninformed node asks all nodes, and hears first from those that cannot correct it, so no
// quorum has to be guessed. With the correct protocol, none of them succeeds.
//
// The nodes take turns as p.actor. Each turn begins a new exchange of messages, in which the
// messages of earlier turns are late, and arrive only if their kind is in p.lateKinds.

// challenge plays the last episode. If a slot has then been decided twice, clients call at each
// node, so that the history shows the damage.
func (p *player) challenge() {
	a := p.adversary
	p.RestartAll()
	p.deliveriesToFault = never
	a.removals = 0 // a removal would take the place of a client's command

	onlyCalls := a.decidedTwice || p.OneIn(8) // states can differ even if no slot is decided twice
	switch {
	case onlyCalls: // no challenge, only the calls below
	case p.plan.Cluster.Reads && !p.OneIn(4):
		p.challengeReads()
	default:
		p.challengeDecisions()
	}
	if onlyCalls || a.decidedTwice {
		p.callAtEachNode()
	}
}

// challengeReads lets a client read at each node that has missed a write.
func (p *player) challengeReads() {
	// First get a write decided that only one node learns of, unless there may be one already.
	if p.View.Responses() == 0 || len(p.uninformed()) == 0 || p.OneIn(2) {
		p.actor = oneOf(p, p.chooseLeader(), p.chooseInformed(), oneOf(p, p.Nodes...))
		p.hideDecisionsFrom(steer.AllBut(p.actor))
		p.beginExchange(p.chooseQuorum())
		p.campaign()
		p.propose()
		p.maybeFault()
	}
	p.hideDecisionsFrom(steer.Everyone)
	for _, node := range p.uninformed() {
		p.actor = node
		p.beginExchange(steer.Everyone)
		if n := p.View.Node(p.actor); n != nil && n.Replica != nil && n.Replica.Reading != 0 {
			p.restart(p.actor) // ends the read in flight, which began too early to be stale
		}
		p.callRead(p.actor)
		p.deliverAll()
	}
}

// challengeDecisions lets the nodes propose one after another, and hides every decision.
func (p *player) challengeDecisions() {
	a := p.adversary
	p.hideDecisionsFrom(steer.Everyone)
	nodes := slices.DeleteFunc(p.shuffled(p.Nodes), func(node paxos.Address) bool { return p.LeaderRole(node) == nil })
	if uninformed := p.uninformed(); len(uninformed) > 0 && !p.OneIn(4) {
		// The nodes that are ahead of this one would only get in its way.
		slot := p.View.Node(uninformed[0]).Replica.Slot
		nodes = slices.DeleteFunc(nodes, func(node paxos.Address) bool { return p.View.Node(node).Replica.Slot > slot })
	}
	// The ballots in use come first, from the lowest, because each one deposes those below it.
	byBallot := slices.Clone(nodes)
	if !p.OneIn(4) {
		sort.SliceStable(byBallot, func(i, j int) bool {
			return p.LeaderRole(byBallot[i]).BallotNum.Less(p.LeaderRole(byBallot[j]).BallotNum)
		})
	}
	for _, node := range byBallot {
		p.actor = node
		if l := p.LeaderRole(p.actor); l != nil && (l.Active || l.Scout != nil) && !a.decidedTwice {
			p.continueBallot(l.Scout != nil)
			if p.OneIn(3) {
				p.maybeFault()
			}
		}
	}
	for _, node := range nodes[:min(3, len(nodes))] {
		p.actor = node
		if slices.Contains(p.uninformed(), p.actor) && !a.decidedTwice {
			p.startBallot()
		}
	}
}

// uninformed returns, in random order, the nodes whose first unexecuted slot is decided.
func (p *player) uninformed() (nodes []paxos.Address) {
	for _, a := range p.shuffled(p.Nodes) {
		if n := p.View.Node(a); n != nil && n.Replica != nil {
			if _, ok := p.decision(n.Replica.Slot); ok {
				nodes = append(nodes, a)
			}
		}
	}
	return nodes
}

// continueBallot lets p.actor propose in the ballot that it has. If it is scouting, that is, still
// in phase 1, it first completes that phase.
func (p *player) continueBallot(isScouting bool) {
	p.beginExchange(steer.Everyone)
	if isScouting {
		// Its Promises may arrive before or after the rejections.
		p.block(steer.Promise, oneOf(p, steer.Nobody, steer.Everyone))
		p.retransmit()
		p.block(steer.Promise, steer.Nobody)
		p.lateKinds |= steer.KindsOf(steer.Promise)
		p.lateFirstChance = 1
		p.deliverAll()
	}
	p.propose()
}

// startBallot lets p.actor run both phases.
func (p *player) startBallot() {
	p.beginExchange(steer.Everyone)
	if l := p.LeaderRole(p.actor); l != nil && l.Leads() {
		if p.OneIn(2) {
			return
		}
		p.restart(p.actor)
	}
	p.campaign()
	if l := p.LeaderRole(p.actor); l != nil && l.Active {
		p.propose()
	}
}

// callAtEachNode lets a client call at each node, and at the first one again. A deposit returns the
// balance, so the responses contradict each other if the nodes have executed different commands.
func (p *player) callAtEachNode() {
	p.hideDecisionsFrom(steer.Nobody)
	p.adversary.laggard = 0
	p.deliveriesToFault = never
	// The withheld Decisions now arrive. In the order of sending, each leader learns its own
	// Decision before that of a rival.
	withheld := steer.KindsOf(steer.Decision, steer.Propose)
	p.links = links{group: steer.Everyone, stepsLeft: 100, lateKinds: withheld, lateFirstChance: 1}
	p.deliverAll()
	nodes := p.shuffled(p.Nodes)
	for _, node := range append(nodes, nodes[0]) {
		p.actor = node
		responses := p.View.Responses()
		p.stepsLeft = 100
		p.propose()
		if p.View.Responses() == responses {
			p.campaign()
			p.propose()
		}
	}
}
