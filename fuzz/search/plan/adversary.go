package plan

import (
	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
)

// This file has the episodes of an adversarial plan, which tries to make a bug visible to clients.
//
// A bug that could overturn a decision rarely does, because the nodes soon learn the decision. The
// adversary keeps a slot contested instead: leaders take turns, most of them are interrupted, and
// the others do not hear what they decide (see treatment.go). The plan ends with a challenge, in
// which those nodes try to overturn the decision (see challenge.go).
//
// Each episode chooses the node that acts, and begins an exchange: a period in which only a group
// of nodes receives messages. The episode blocks some kinds of messages, and then lets the actor
// campaign and propose. Messages that an earlier exchange has left in flight are late. Start
// reading at playEpisode.

// An adversary plays the episodes of an adversarial plan.
type adversary struct {
	*player

	// These are drawn once for each run. The first three are probabilities, in percent.
	hidesResult int         // not even the leader learns the result of its attempt
	pipelined   int         // a proposal does not wait for the previous one
	removals    int         // a proposal removes a member
	kept        steer.Kinds // the kinds of messages that are kept for later episodes
	changes     []change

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

// A change is an episode that moves the cluster on to later slots. Its actor has executed the most.
type change func(actor paxos.Address)

// maxAbandoned keeps a history easy to check: each abandoned call stays open forever.
const maxAbandoned = 3

// newAdversary draws an adversary. It also replaces the run's style: the percentages of episodes
// that have late messages and faults, and the list of those faults.
func (p *player) newAdversary() *adversary {
	a := &adversary{
		player:      p,
		hidesResult: p.oneOf(0, 50, 100, 100), pipelined: p.oneOf(0, 0, 20, 50), removals: p.oneOf(0, 0, 0, 0, 40),
		decided: map[paxos.Slot]paxos.Proposal{},
	}
	for _, k := range []steer.Kind{steer.Propose, steer.Prepare, steer.Promise, steer.Accept,
		steer.Accepted, steer.Preempted, steer.Welcome, steer.Told} {
		if p.OneIn(3) {
			a.kept |= steer.KindsOf(k)
		}
	}
	for _, change := range []change{a.catchUpOthers, a.sendSnapshot, a.replaceDisk, a.removeMember} {
		if p.OneIn(4) {
			a.changes = append(a.changes, change)
		}
	}
	p.style = style{late: p.oneOf(0, 30, 60, 90), fault: p.oneOf(30, 60, 100)}
	if p.OneIn(2) {
		// This fault spoils nothing that the episodes have built up, so it can be frequent.
		p.style.faults = []func(){p.restartIdle, p.restartIdle, p.restartIdle}
	}
	for _, fault := range []func(){p.restartOne, p.checkpoint, p.retry} {
		if p.OneIn(4) {
			p.style.faults = append(p.style.faults, fault)
		}
	}
	return a
}

// playEpisode plays one episode.
func (a *adversary) playEpisode() {
	a.RestartAll()
	previous := a.last.actor
	if a.OneIn(3) {
		a.victim = a.oneOf(steer.Nobody, paxos.AddressesOf(previous), paxos.AddressesOf(a.oneOf(a.Nodes...)))
	}
	a.hideDecisionsFrom(a.victim)
	a.deliveriesToFault = never
	switch {
	case len(a.changes) > 0 && a.OneIn(2+3*a.changesMade):
		a.changesMade++
		a.last.actor = a.chooseInformed() // also if the change begins no exchange
		a.oneOf(a.changes...)(a.last.actor)
	case a.plan.Cluster.Reads && a.OneIn(4):
		reader := a.chooseReader()
		a.beginExchange(reader, a.chooseQuorum(reader)).read()
	case a.nonvoter() != 0 && a.OneIn(3):
		a.requestVote(previous, a.nonvoter())
	case a.OneIn(16):
		a.inform(a.chooseInformed(), a.chooseVictim())
	default:
		rival := a.chooseRival(previous)
		a.attempt(a.oneOf(rival, rival, rival, a.chooseLeader(), a.oneOf(a.Nodes...)))
	}
	a.maybeFault()
}

// hideDecisionsFrom keeps all decisions from exactly these nodes, until its next call.
func (a *adversary) hideDecisionsFrom(nodes paxos.Addresses) { a.hiddenFrom = nodes }

// maybeFault may inject a fault, unless the adversary has already reached its aim.
func (a *adversary) maybeFault() {
	if !a.decidedTwice && a.Chance(a.style.fault) {
		a.injectFault()
	}
}

// beginExchange makes the messages in flight late, and lets only the nodes of the group receive
// messages. The exchange ends after 100 deliveries and timers. beginExchange also draws which kinds
// of late messages arrive, and how likely they are to go before fresh ones.
func (a *adversary) beginExchange(actor paxos.Address, group paxos.Addresses) *exchange {
	a.markPendingLate()
	x := a.begin(exchange{actor: actor, group: group, reorder: a.OneIn(2), stepsLeft: 100})
	if a.Chance(a.style.late) {
		x.lateKinds = steer.Kinds(a.Random.Uint32() | a.Random.Uint32()) // three kinds in four
		x.lateFirstChance = a.oneOf(0.3, 1, 1)
	}
	return x
}

// attempt lets the actor try to get a command decided. It is most often interrupted.
func (a *adversary) attempt(actor paxos.Address) {
	self, others := paxos.AddressesOf(actor), steer.AllBut(actor)
	a.hideDecisionsFrom(a.victim | others)
	if a.Chance(a.hidesResult) {
		a.hideDecisionsFrom(steer.Everyone)
	}
	if a.OneIn(12) {
		a.deliveriesToFault = 1 + a.Random.IntN(12)
	}
	x := a.beginExchange(actor, a.chooseQuorum(actor))
	if !a.OneIn(4) {
		// The leader learns no decision but its own.
		x.block(steer.Decision, steer.Everyone)
		x.block(steer.Welcome, steer.Everyone)
		x.lateKinds &^= steer.KindsOf(steer.Decision, steer.Welcome)
	}
	if a.OneIn(8) {
		// The leader's own Acceptor takes no part.
		x.group = steer.Everyone
		x.block(steer.Prepare, self)
		x.block(steer.Accept, self)
	}
	if a.OneIn(8) {
		x.block(steer.Promise, steer.Everyone)
	}
	if l := a.LeaderRole(actor); l != nil && l.Leads() && a.OneIn(3) {
		a.restart(actor) // so that it takes a new ballot
	}
	x.campaign()

	if a.OneIn(3) {
		x.group = a.chooseQuorum(actor)
	}
	switch a.Random.IntN(10) {
	case 0, 1: // phase 2 does not begin
		return
	case 2, 3: // only the leader votes
		x.block(steer.Accept, others)
	case 4: // only the others vote, and the leader does not hear of it
		x.block(steer.Accept, self)
		x.block(steer.Accepted, steer.Everyone)
	case 5: // nobody votes
		x.block(steer.Accept, steer.Everyone)
	case 6: // the group votes, and the leader does not hear of it
		x.block(steer.Accepted, steer.Everyone)
	}
	a.propose(x)
}

// propose lets the actor work on its first unexecuted slot, if possible with a client's command.
func (a *adversary) propose(x *exchange) {
	n := a.View.Node(x.actor)
	if n == nil || n.Replica == nil {
		return
	}
	slot := n.Replica.Slot
	isTaken := func() bool { return n.Leader != nil && n.Leader.Proposals.Has(slot) }
	if n.Leader != nil && n.Leader.Commanders.Len() > 0 {
		x.retransmit()
	}
	isFree := !isTaken() && !n.Replica.Proposals.Has(slot)
	if isFree || a.Chance(a.pipelined) {
		if a.Chance(a.removals) {
			x.proposeRemoval(a.oneOf(a.Nodes...))
		} else {
			a.callWrite(x.actor)
		}
		x.deliverAll()
	}
	if !isTaken() && n.Replica.Slot == slot {
		x.fire(x.actor, paxos.CatchupTimeout) // the Replica proposes for the slot that blocks it
	}
}

// inform lets a node ask the actor for what it has missed.
func (a *adversary) inform(actor, node paxos.Address) {
	x := a.begin(exchange{actor: actor, group: paxos.AddressesOf(actor, node), stepsLeft: 40})
	a.hideDecisionsFrom(a.hiddenFrom & steer.AllBut(node))
	x.fire(actor, paxos.Heartbeat)
	x.fire(node, paxos.CatchupTimeout)
}

// requestVote lets a node join, and ask to become a voter. Half of the time the Accepts are
// blocked, so that the request stays undecided and competes with later commands.
func (a *adversary) requestVote(actor, node paxos.Address) {
	x := a.begin(exchange{actor: actor, group: steer.Everyone, stepsLeft: 60})
	x.block(steer.Accept, a.oneOf(steer.Nobody, steer.Everyone))
	a.hideDecisionsFrom((a.victim | a.oneOf(steer.Nobody, steer.AllBut(actor))) & steer.AllBut(node))
	x.fire(node, paxos.Retransmit)
	x.fire(node, paxos.CatchupTimeout)
}

// catchUpOthers brings all nodes but the victim up to date, and admits new disks.
func (a *adversary) catchUpOthers(actor paxos.Address) { a.settle(actor, steer.Everyone) }

// sendSnapshot lets the actor get so far ahead that it trims its log. It then informs one of the
// nodes that have voted.
func (a *adversary) sendSnapshot(actor paxos.Address) {
	x := a.begin(exchange{actor: actor, group: a.chooseQuorum(actor), stepsLeft: 100})
	a.hideDecisionsFrom(steer.AllBut(actor))
	x.campaign()
	for range 1 + min(2, a.plan.Cluster.Window) {
		a.propose(x)
	}
	x.fire(actor, paxos.CheckpointTimeout)
	x.fire(actor, paxos.CheckpointTimeout) // the first may have written an earlier state
	if others := (x.group & steer.AllBut(actor)).List(); len(others) > 0 {
		a.inform(actor, a.oneOf(others...))
	}
}

// replaceDisk gives a node a new disk, and most often lets the cluster make that disk a voter. The
// old disk may return later.
func (a *adversary) replaceDisk(actor paxos.Address) {
	node := a.oneOf(a.chooseRival(actor), a.chooseRival(actor), actor)
	if a.HasLostDisk() && a.OneIn(2) {
		return
	}
	if !a.EraseDisk(node) {
		return
	}
	a.victim &= steer.AllBut(node)
	a.hideDecisionsFrom(a.victim)
	if !a.OneIn(5) {
		a.catchUpOthers(a.chooseInformed())
	}
	if !a.OneIn(3) {
		a.style.faults = append(a.style.faults, a.returnDisk, a.returnDisk)
	}
}

func (a *adversary) removeMember(actor paxos.Address) {
	a.remove()
	a.catchUpOthers(actor)
}

// restartIdle restarts each node of the latest exchange that does not lead or campaign.
func (p *player) restartIdle() {
	for _, a := range p.Nodes {
		if l := p.LeaderRole(a); l != nil && p.last.group.Has(a) && !l.Active && l.Scout == nil {
			p.restart(a)
		}
	}
}
