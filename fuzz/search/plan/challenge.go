package plan

import (
	"slices"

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
// The nodes act in turn. Each turn begins a new exchange, a period in which only some messages
// arrive. The messages of earlier turns are then late, and arrive only if their kind is among the
// exchange's lateKinds.

// challenge plays the last episode. If a slot has then been decided twice, clients call at each
// node, so that the history shows the damage.
func (a *adversary) challenge() {
	a.RestartAll()
	a.deliveriesToFault = never
	a.removals = 0 // a removal would take the place of a client's command

	onlyCalls := a.decidedTwice || a.OneIn(8) // states can differ even if no slot is decided twice
	switch {
	case onlyCalls: // no challenge, only the calls below
	case a.plan.Cluster.Reads && !a.OneIn(4):
		a.challengeReads()
	default:
		a.challengeDecisions()
	}
	if onlyCalls || a.decidedTwice {
		a.callAtEachNode()
	}
}

// challengeReads lets a client read at each node that has missed a write.
func (a *adversary) challengeReads() {
	// First get a write decided that only one node learns of, unless there may be one already.
	if a.View.Responses() == 0 || len(a.uninformed()) == 0 || a.OneIn(2) {
		writer := a.oneOf(a.chooseLeader(), a.chooseInformed(), a.oneOf(a.Nodes...))
		a.hideDecisionsFrom(steer.AllBut(writer))
		x := a.beginExchange(writer, a.chooseQuorum(writer))
		x.campaign()
		a.propose(x)
		a.maybeFault()
	}
	a.hideDecisionsFrom(steer.Everyone)
	for _, reader := range a.uninformed() {
		x := a.beginExchange(reader, steer.Everyone)
		if n := a.View.Node(reader); n != nil && n.Replica != nil && n.Replica.Reading != 0 {
			a.restart(reader) // ends the read in flight, which began too early to be stale
		}
		x.callRead(reader)
		x.deliverAll()
	}
}

// challengeDecisions lets the nodes propose one after another, and hides every decision.
func (a *adversary) challengeDecisions() {
	a.hideDecisionsFrom(steer.Everyone)
	nodes := slices.DeleteFunc(a.shuffled(a.Nodes), func(node paxos.Address) bool { return a.LeaderRole(node) == nil })
	if uninformed := a.uninformed(); len(uninformed) > 0 && !a.OneIn(4) {
		// The nodes that are ahead of this one would only get in its way.
		slot := a.View.Node(uninformed[0]).Replica.Slot
		nodes = slices.DeleteFunc(nodes, func(node paxos.Address) bool { return a.View.Node(node).Replica.Slot > slot })
	}
	// The ballots in use come first, from the lowest, because each one deposes those below it.
	byBallot := slices.Clone(nodes)
	if !a.OneIn(4) {
		slices.SortStableFunc(byBallot, func(m, n paxos.Address) int {
			return steer.CompareBallots(a.LeaderRole(m).BallotNum, a.LeaderRole(n).BallotNum)
		})
	}
	for _, node := range byBallot {
		if l := a.LeaderRole(node); l != nil && (l.Active || l.Scout != nil) && !a.decidedTwice {
			a.continueBallot(node, l.Scout != nil)
			if a.OneIn(3) {
				a.maybeFault()
			}
		}
	}
	for _, node := range nodes[:min(3, len(nodes))] {
		a.last.actor = node // callAtEachNode begins there, even if the node takes no turn
		if slices.Contains(a.uninformed(), node) && !a.decidedTwice {
			a.startBallot(node)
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

// continueBallot lets the actor propose in the ballot that it has. If it is scouting, that is,
// still in phase 1, it first completes that phase.
func (a *adversary) continueBallot(actor paxos.Address, isScouting bool) {
	x := a.beginExchange(actor, steer.Everyone)
	if isScouting {
		// Its Promises may arrive before or after the rejections.
		x.block(steer.Promise, a.oneOf(steer.Nobody, steer.Everyone))
		x.retransmit()
		x.block(steer.Promise, steer.Nobody)
		x.lateKinds |= steer.KindsOf(steer.Promise)
		x.lateFirstChance = 1
		x.deliverAll()
	}
	a.propose(x)
}

// startBallot lets the actor run both phases.
func (a *adversary) startBallot(actor paxos.Address) {
	x := a.beginExchange(actor, steer.Everyone)
	if l := a.LeaderRole(actor); l != nil && l.Leads() {
		if a.OneIn(2) {
			return
		}
		a.restart(actor)
	}
	x.campaign()
	if l := a.LeaderRole(actor); l != nil && l.Active {
		a.propose(x)
	}
}

// callAtEachNode lets a client call at each node, and at the first one again. A deposit returns the
// balance, so the responses contradict each other if the nodes have executed different commands.
func (a *adversary) callAtEachNode() {
	a.hideDecisionsFrom(steer.Nobody)
	a.laggard = 0
	a.deliveriesToFault = never
	// The withheld Decisions now arrive. In the order of sending, each leader learns its own
	// Decision before that of a rival.
	withheld := steer.KindsOf(steer.Decision, steer.Propose)
	x := a.begin(exchange{
		actor: a.last.actor, group: steer.Everyone, stepsLeft: 100, lateKinds: withheld, lateFirstChance: 1,
	})
	x.deliverAll()
	nodes := a.shuffled(a.Nodes)
	for _, node := range append(nodes, nodes[0]) {
		x.actor = node
		responses := a.View.Responses()
		x.stepsLeft = 100
		a.propose(x)
		if a.View.Responses() == responses {
			x.campaign()
			a.propose(x)
		}
	}
}
