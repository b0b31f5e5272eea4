package plan

import (
	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file has the episodes of an adversarial plan, which tries to make a bug visible to clients.
//
// A bug that could overturn a decision rarely does, because the nodes soon learn the decision. The
// adversary keeps a slot contested instead: leaders take turns, most of them are interrupted, and
// the others do not hear what they decide (see treatment.go). The plan ends with a challenge, in
// which those nodes try to overturn the decision (see challenge.go).
//
// Each episode chooses the node that acts (p.actor), and begins an exchange: a period in which only
// some nodes receive messages. It blocks some kinds of messages, and then lets the actor campaign
// and propose. Messages that an earlier exchange has left in flight are late. Start reading at
// playAdversary.

// adversary is the state of an adversarial plan.
type adversary struct {
	// These are drawn once for each run. The first three are probabilities, in percent.
	hidesResult int         // not even the leader learns the result of its attempt
	pipelined   int         // a proposal does not wait for the previous one
	removals    int         // a proposal removes a member
	kept        steer.Kinds // the kinds of messages that are kept for later episodes
	changes     []func()    // episodes that move the cluster on to later slots

	hiddenFrom paxos.Addresses // the nodes that receive no Decision and no Welcome
	victim     paxos.Addresses // at most one node, which learns no decision for several episodes

	// Only the episodes of sequel.go set these three.
	deliversOvertaken bool          // a late Accept arrives even if a higher ballot has overtaken it
	laggard           paxos.Address // this node learns no decision once it has reached lagsFrom
	lagsFrom          paxos.Slot

	decided      map[paxos.Slot]paxos.Proposal // the first Decision that was sent for each slot
	decidedTwice bool                          // a later Decision has contradicted one of these
	changesMade  int                           // how many episodes were taken from changes
	abandoned    int                           // the number of calls that clients have given up
}

// maxAbandoned keeps a history easy to check: each abandoned call stays open forever.
const maxAbandoned = 3

// chooseAdversary makes the run adversarial, and replaces its style: the percentages of episodes
// that have late messages and faults, and the list of those faults.
func (p *player) chooseAdversary() {
	a := &adversary{
		hidesResult: oneOf(p, 0, 50, 100, 100), pipelined: oneOf(p, 0, 0, 20, 50), removals: oneOf(p, 0, 0, 0, 0, 40),
		decided: map[paxos.Slot]paxos.Proposal{},
	}
	for _, k := range []steer.Kind{steer.Propose, steer.Prepare, steer.Promise, steer.Accept,
		steer.Accepted, steer.Preempted, steer.Welcome, steer.Told} {
		if p.OneIn(3) {
			a.kept |= steer.KindsOf(k)
		}
	}
	for _, change := range []func(){p.catchUpOthers, p.sendSnapshot, p.replaceDisk, p.removeMember} {
		if p.OneIn(4) {
			a.changes = append(a.changes, change)
		}
	}
	p.adversary = a
	p.style = style{late: oneOf(p, 0, 30, 60, 90), fault: oneOf(p, 30, 60, 100)}
	if p.OneIn(2) {
		// This fault spoils nothing that the episodes have built up, so it can be frequent.
		p.style.faults = []func(){p.restartIdle, p.restartIdle, p.restartIdle}
	}
	for _, fault := range []func(){p.restartOne, p.checkpoint, p.retry} {
		if p.OneIn(4) {
			p.style.faults = append(p.style.faults, fault)
		}
	}
}

// playAdversary plays one episode.
func (p *player) playAdversary() {
	a := p.adversary
	p.RestartAll()
	if p.OneIn(3) {
		a.victim = oneOf(p, steer.Nobody, paxos.AddressesOf(p.actor), paxos.AddressesOf(oneOf(p, p.Nodes...)))
	}
	p.hideDecisionsFrom(a.victim)
	p.deliveriesToFault = never
	switch {
	case len(a.changes) > 0 && p.OneIn(2+3*a.changesMade):
		a.changesMade++
		p.actor = p.chooseInformed()
		oneOf(p, a.changes...)()
	case p.plan.Cluster.Reads && p.OneIn(4):
		p.actor = p.chooseReader()
		p.beginExchange(p.chooseQuorum())
		p.read()
	case p.nonvoter() != 0 && p.OneIn(3):
		p.requestVote(p.nonvoter())
	case p.OneIn(16):
		p.actor = p.chooseInformed()
		p.inform(p.chooseVictim())
	default:
		rival := p.chooseRival()
		p.actor = oneOf(p, rival, rival, rival, p.chooseLeader(), oneOf(p, p.Nodes...))
		p.attempt()
	}
	p.maybeFault()
}

// hideDecisionsFrom keeps all decisions from exactly these nodes, until its next call.
func (p *player) hideDecisionsFrom(nodes paxos.Addresses) { p.adversary.hiddenFrom = nodes }

// maybeFault may inject a fault, unless the adversary has already reached its aim.
func (p *player) maybeFault() {
	if !p.adversary.decidedTwice && p.Chance(p.style.fault) {
		p.injectFault()
	}
}

// beginExchange makes the messages in flight late, and lets only the nodes of the group receive
// messages. The exchange ends after 100 deliveries and timers. beginExchange also draws which kinds
// of late messages arrive, and how likely they are to go before fresh ones.
func (p *player) beginExchange(group paxos.Addresses) {
	p.markPendingLate()
	p.links = links{group: group, reorder: p.OneIn(2), stepsLeft: 100}
	if p.Chance(p.style.late) {
		p.lateKinds = steer.Kinds(p.Random.Uint32() | p.Random.Uint32()) // three kinds in four
		p.lateFirstChance = oneOf(p, 0.3, 1, 1)
	}
}

// attempt lets p.actor try to get a command decided. It is most often interrupted.
func (p *player) attempt() {
	self, others := paxos.AddressesOf(p.actor), steer.AllBut(p.actor)
	p.hideDecisionsFrom(p.adversary.victim | others)
	if p.Chance(p.adversary.hidesResult) {
		p.hideDecisionsFrom(steer.Everyone)
	}
	if p.OneIn(12) {
		p.deliveriesToFault = 1 + p.Random.IntN(12)
	}
	p.beginExchange(p.chooseQuorum())
	if !p.OneIn(4) {
		// The leader learns no decision but its own.
		p.block(steer.Decision, steer.Everyone)
		p.block(steer.Welcome, steer.Everyone)
		p.lateKinds &^= steer.KindsOf(steer.Decision, steer.Welcome)
	}
	if p.OneIn(8) {
		// The leader's own Acceptor takes no part.
		p.group = steer.Everyone
		p.block(steer.Prepare, self)
		p.block(steer.Accept, self)
	}
	if p.OneIn(8) {
		p.block(steer.Promise, steer.Everyone)
	}
	if l := p.LeaderRole(p.actor); l != nil && l.Leads() && p.OneIn(3) {
		p.restart(p.actor) // so that it takes a new ballot
	}
	p.campaign()

	if p.OneIn(3) {
		p.group = p.chooseQuorum()
	}
	switch p.Random.IntN(10) {
	case 0, 1: // phase 2 does not begin
		return
	case 2, 3: // only the leader votes
		p.block(steer.Accept, others)
	case 4: // only the others vote, and the leader does not hear of it
		p.block(steer.Accept, self)
		p.block(steer.Accepted, steer.Everyone)
	case 5: // nobody votes
		p.block(steer.Accept, steer.Everyone)
	case 6: // the group votes, and the leader does not hear of it
		p.block(steer.Accepted, steer.Everyone)
	}
	p.propose()
}

// propose lets p.actor work on its first unexecuted slot, if possible with a client's command.
func (p *player) propose() {
	n := p.View.Node(p.actor)
	if n == nil || n.Replica == nil {
		return
	}
	slot := n.Replica.Slot
	isTaken := func() bool { return n.Leader != nil && n.Leader.Proposals.Has(slot) }
	if n.Leader != nil && n.Leader.Commanders.Len() > 0 {
		p.retransmit()
	}
	isFree := !isTaken() && !n.Replica.Proposals.Has(slot)
	if isFree || p.Chance(p.adversary.pipelined) {
		if p.Chance(p.adversary.removals) {
			p.proposeRemoval(oneOf(p, p.Nodes...))
		} else {
			p.callWrite(p.actor)
		}
		p.deliverAll()
	}
	if !isTaken() && n.Replica.Slot == slot {
		p.fire(p.actor, paxos.CatchupTimeout) // the Replica proposes for the slot that blocks it
	}
}

// fire fires a timer of a node, and delivers the messages that follow.
func (p *player) fire(node paxos.Address, timer paxos.TimerKind) {
	p.fireTimer(func(t sim.Pending) bool { return t.Node == node && t.Timer.Kind == timer })
	p.deliverAll()
}

// inform lets a node ask p.actor for what it has missed.
func (p *player) inform(node paxos.Address) {
	p.links = links{group: paxos.AddressesOf(p.actor, node), stepsLeft: 40}
	p.hideDecisionsFrom(p.adversary.hiddenFrom & steer.AllBut(node))
	p.fire(p.actor, paxos.Heartbeat)
	p.fire(node, paxos.CatchupTimeout)
}

// requestVote lets a node join, and ask to become a voter. Half of the time the Accepts are
// blocked, so that the request stays undecided and competes with later commands.
func (p *player) requestVote(node paxos.Address) {
	p.links = links{group: steer.Everyone, stepsLeft: 60}
	p.block(steer.Accept, oneOf(p, steer.Nobody, steer.Everyone))
	p.hideDecisionsFrom((p.adversary.victim | oneOf(p, steer.Nobody, steer.AllBut(p.actor))) & steer.AllBut(node))
	p.fire(node, paxos.Retransmit)
	p.fire(node, paxos.CatchupTimeout)
}

// catchUpOthers brings all nodes but the victim up to date, and admits new disks.
func (p *player) catchUpOthers() { p.settle(steer.Everyone) }

// sendSnapshot lets p.actor get so far ahead that it trims its log. It then informs one of the
// nodes that have voted.
func (p *player) sendSnapshot() {
	p.links = links{group: p.chooseQuorum(), stepsLeft: 100}
	p.hideDecisionsFrom(steer.AllBut(p.actor))
	p.campaign()
	for range 1 + min(2, p.plan.Cluster.Window) {
		p.propose()
	}
	p.fire(p.actor, paxos.CheckpointTimeout)
	p.fire(p.actor, paxos.CheckpointTimeout) // the first may have written an earlier state
	if others := (p.group & steer.AllBut(p.actor)).List(); len(others) > 0 {
		p.inform(oneOf(p, others...))
	}
}

// replaceDisk gives a node a new disk, and most often lets the cluster make that disk a voter. The
// old disk may return later.
func (p *player) replaceDisk() {
	node := oneOf(p, p.chooseRival(), p.chooseRival(), p.actor)
	if p.HasLostDisk() && p.OneIn(2) {
		return
	}
	if !p.EraseDisk(node) {
		return
	}
	a := p.adversary
	a.victim &= steer.AllBut(node)
	p.hideDecisionsFrom(a.victim)
	if !p.OneIn(5) {
		p.actor = p.chooseInformed()
		p.catchUpOthers()
	}
	if !p.OneIn(3) {
		p.style.faults = append(p.style.faults, p.returnDisk, p.returnDisk)
	}
}

func (p *player) removeMember() {
	p.remove()
	p.catchUpOthers()
}

// restartIdle restarts each node of the group that does not lead or campaign.
func (p *player) restartIdle() {
	for _, a := range p.Nodes {
		if l := p.LeaderRole(a); l != nil && p.group.Has(a) && !l.Active && l.Scout == nil {
			p.restart(a)
		}
	}
}
