package episode

import (
	"slices"
	"sort"

	"multipaxos/impl/paxos"
)

// challenge ends an adversarial plan. The nodes that have missed a decision try to read, or to get
// another value decided. Each asks all nodes, and hears first from those that cannot correct it, so
// no quorum has to be guessed. With the correct protocol, none of them succeeds.
func (p *player) challenge() {
	a := p.adversary
	p.restartAll()
	p.untilFault, a.removals = 0, 0
	probeOnly := a.disputed || p.oneIn(8) // states can also differ without a dispute
	switch {
	case probeOnly:
	case p.plan.Cluster.Reads && !p.oneIn(4):
		p.challengeReads()
	default:
		p.challengeDecisions()
	}
	if probeOnly || a.disputed {
		p.probe()
	}
}

// challengeReads lets a client read at each node that has missed a write.
func (p *player) challengeReads() {
	a := p.adversary
	if p.view.Responses() == 0 || len(p.uninformed()) == 0 || p.oneIn(2) {
		p.leader = oneOf(p, p.chooseLeader(), p.chooseInformed(), oneOf(p, p.nodes...))
		a.ignorant = allBut(p.leader)
		p.link(p.chooseQuorum())
		p.campaign()
		p.propose()
		p.maybeFault()
	}
	a.ignorant = everyone
	for _, p.leader = range p.uninformed() {
		p.link(everyone)
		if n := p.view.Node(p.leader); n != nil && n.Replica != nil && n.Replica.Reading != 0 {
			p.restart(p.leader) // the read in flight began too early to be wrong
		}
		p.call(p.leader, true)
		p.work()
	}
}

// challengeDecisions lets the nodes propose one after another, and hides every decision.
func (p *player) challengeDecisions() {
	a := p.adversary
	a.ignorant = everyone
	nodes := slices.DeleteFunc(p.shuffled(p.nodes), func(node paxos.Address) bool { return p.leaderRole(node) == nil })
	if uninformed := p.uninformed(); len(uninformed) > 0 && !p.oneIn(4) {
		// The nodes that are ahead of this one would only get in its way.
		slot := p.view.Node(uninformed[0]).Replica.Slot
		nodes = slices.DeleteFunc(nodes, func(node paxos.Address) bool { return p.view.Node(node).Replica.Slot > slot })
	}
	// The ballots in use come first, from the lowest, because each one deposes those below it.
	byBallot := slices.Clone(nodes)
	if !p.oneIn(4) {
		sort.SliceStable(byBallot, func(i, j int) bool {
			return p.leaderRole(byBallot[i]).BallotNum.Less(p.leaderRole(byBallot[j]).BallotNum)
		})
	}
	for _, p.leader = range byBallot {
		if l := p.leaderRole(p.leader); l != nil && (l.Active || l.Scout != nil) && !a.disputed {
			p.continueBallot(l.Scout != nil)
			if p.oneIn(3) {
				p.maybeFault()
			}
		}
	}
	for _, p.leader = range nodes[:min(3, len(nodes))] {
		if slices.Contains(p.uninformed(), p.leader) && !a.disputed {
			p.startBallot()
		}
	}
}

// uninformed returns, in random order, the nodes whose first unexecuted slot is decided.
func (p *player) uninformed() (nodes []paxos.Address) {
	for _, a := range p.shuffled(p.nodes) {
		if n := p.view.Node(a); n != nil && n.Replica != nil {
			if _, ok := p.decision(n.Replica.Slot); ok {
				nodes = append(nodes, a)
			}
		}
	}
	return nodes
}

// continueBallot lets p.leader propose in the ballot that it has.
func (p *player) continueBallot(isScouting bool) {
	p.link(everyone)
	if isScouting {
		// Its Promises may arrive before or after the rejections.
		p.blocked[promise] = oneOf(p, 0, everyone)
		p.retransmit()
		p.blocked[promise], p.late, p.release = 0, p.late|1<<promise, 1
		p.work()
	}
	p.propose()
}

// startBallot lets p.leader run both phases.
func (p *player) startBallot() {
	p.link(everyone)
	if l := p.leaderRole(p.leader); l != nil && l.Leads() {
		if p.oneIn(2) {
			return
		}
		p.restart(p.leader)
	}
	p.campaign()
	if l := p.leaderRole(p.leader); l != nil && l.Active {
		p.propose()
	}
}

// probe lets a client call at each node, and at the first one again. A deposit returns the balance,
// so the responses contradict each other if the nodes have executed different commands.
func (p *player) probe() {
	p.adversary.ignorant, p.adversary.laggard, p.untilFault = 0, 0, 0
	// In the order of sending, each leader learns its own Decision before that of a rival.
	p.links = links{group: everyone, steps: 100, late: 1<<decision | 1<<propose, release: 1}
	p.work()
	nodes := p.shuffled(p.nodes)
	for _, p.leader = range append(nodes, nodes[0]) {
		responses := p.view.Responses()
		p.steps = 100
		p.propose()
		if p.view.Responses() == responses {
			p.campaign()
			p.propose()
		}
	}
}
