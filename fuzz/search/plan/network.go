package plan

import (
	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file delivers the messages of a plan. An episode does not pick single messages. It sets the
// links, which say who receives which kinds of messages, and then calls deliverAll.
//
// A message that cannot arrive usually stays in flight. In the next episode it is late: it arrives
// only if the links admit late messages of its kind. That is how a Promise or an Accept outlives
// its ballot. The other messages are fresh, and a message between two different nodes is remote.
//
// An adversary also looks at the content of each message; see treatment.go.

// maxPending is the number of pending events beyond which blocked messages are lost. Each step
// scans all of them.
const maxPending = 48

// isCrowded reports whether there are too many pending events. An adversary and a split plan, whose
// episodes are partitions, need more, because they keep late messages.
func (p *player) isCrowded() bool {
	if p.adversary != nil || p.plan.Split {
		return p.View.Len() > 3*maxPending
	}
	return p.View.Len() > maxPending
}

// network is the state of the network between the acts of a run.
type network struct {
	links
	lastLateID        uint64          // pending events up to this ID are late
	copies            map[uint64]bool // the messages that were duplicated; their copies are late, too
	deliveriesToFault int             // counts down with each delivery; a fault strikes when it reaches 0
}

// never is the deliveriesToFault of an episode in which no fault strikes between deliveries.
const never = 0

// links says which messages arrive. The others stay in flight, or are lost.
type links struct {
	group           paxos.Addresses                 // only these nodes receive messages
	blocked         [steer.NumKinds]paxos.Addresses // the nodes that do not receive fresh messages of a kind
	lossy           bool                            // fresh messages that cannot arrive are lost
	lateKinds       steer.Kinds                     // the kinds of which late messages arrive
	lateFirstChance float64                         // the probability that a late message goes before a fresh one
	reorder         bool                            // fresh messages arrive in random order
	duplicate       bool                            // some messages arrive again later
	stepsLeft       int                             // deliveries and timers until the episode is cut short
}

// block keeps the fresh messages of a kind from exactly these nodes.
func (l *links) block(kind steer.Kind, nodes paxos.Addresses) { l.blocked[kind] = nodes }

// connect draws new links for a group. p.style has the percentages that the run has drawn.
func (p *player) connect(group paxos.Addresses) {
	p.links = links{group: group, lossy: p.OneIn(4), reorder: p.OneIn(3), duplicate: p.OneIn(8), stepsLeft: 100}
	if p.OneIn(10) {
		p.stepsLeft = 1 + p.Random.IntN(12)
	}
	// Unless followers are informed, the next leader has only the votes to tell what was decided.
	if !p.Chance(p.style.informed) {
		p.block(steer.Decision, steer.AllBut(p.actor))
	}
	if p.Chance(p.style.noCatchUp) {
		p.block(steer.Decision, p.blocked[steer.Decision].With(p.actor))
		p.block(steer.Welcome, steer.Everyone)
	}
	if p.Chance(p.style.partial) {
		// This leaves votes that nobody has counted, and late messages for later episodes.
		self, others := paxos.AddressesOf(p.actor), steer.AllBut(p.actor)
		p.block(steer.Accept, oneOf(p, others, others, self, steer.Everyone, steer.Nobody))
		if p.blocked[steer.Accept] == steer.Nobody || p.OneIn(2) {
			p.block(steer.Accepted, steer.Everyone)
		}
	}
	if p.Chance(p.style.blocked) {
		k := oneOf(p, steer.Prepare, steer.Promise, steer.Promise, steer.Promise, steer.Accept,
			steer.Preempted, steer.Propose, steer.Active, steer.Ask, steer.Told, steer.Told)
		p.block(k, oneOf(p, steer.Everyone, paxos.Addresses(p.Random.Uint32())))
	}
	if p.Chance(p.style.late) {
		p.lateKinds = steer.Kinds(p.Random.Uint32())
		p.lateFirstChance = oneOf(p, 0, 0.1, 0.3, 1)
		if !p.OneIn(4) {
			// A late Decision tends to end the disagreement that episodes have built up.
			p.lateKinds &^= steer.KindsOf(steer.Decision)
		}
	}
}

// markPendingLate makes all messages in flight late.
func (p *player) markPendingLate() {
	for i := range p.View.Len() {
		p.lastLateID = max(p.lastLateID, p.View.Pending(i).ID)
	}
}

// deliverAll delivers messages until none can arrive.
func (p *player) deliverAll() {
	for p.stepsLeft > 0 {
		rank, found := p.nextMessage()
		if p.stepsLeft <= 0 {
			return // the adversary has seen a slot decided twice
		}
		if !found {
			// A Scout that has caught up prepares again at once, in a step of its own.
			if l := p.LeaderRole(p.actor); l == nil || l.Scout == nil || !p.fireTimer(p.isScoutTimer) {
				return
			}
			continue
		}
		p.deliver(rank)
		p.deliveriesToFault--
		if p.deliveriesToFault == 0 {
			p.injectFault()
		}
	}
}

// isScoutTimer reports whether t makes the Scout of p.actor send its Prepare again early.
func (p *player) isScoutTimer(t sim.Pending) bool {
	return t.Node == p.actor && t.Timer.Kind == paxos.EarlyRetransmit &&
		t.Timer.Role == p.LeaderRole(t.Node).Scout.ID()
}

// nextMessage returns the rank of the message that arrives next. It first drops those that are
// lost.
func (p *player) nextMessage() (rank int, found bool) {
	// A postponed message is one that the adversary lets arrive only if no other can.
	postponed := steer.Choice{IsRandom: true}
	late := steer.Choice{IsRandom: true}
	fresh := steer.Choice{IsRandom: p.reorder}
	droppable := 0 // the rank among the messages that Drop can select
	for i, end := 0, p.Ranks(); i < end; i++ {
		if !p.View.Counts(sim.Deliver, i) {
			continue
		}
		e := p.View.Pending(i)
		k := steer.KindOf(e.Envelope.Message)
		remote := e.Envelope.From != e.Node
		isLate := e.ID <= p.lastLateID || p.copies[e.Message]
		treated := p.treat(e, isLate)
		arrives := p.linksAdmit(e.Node, k, remote, isLate) && (treated == pass || treated == postpone)
		switch {
		case arrives && isLate && !p.awaits(e.Node, k): // the message stays in flight
		case arrives && treated == postpone:
			postponed.Offer(p.Dice, i)
		case arrives && isLate && remote:
			late.Offer(p.Dice, i)
		case arrives:
			fresh.Offer(p.Dice, i)
		case remote && (treated == discard || p.loses(isLate)):
			p.Do(sim.Act{Kind: sim.Drop, Which: uint8(droppable)})
			i, end = i-1, p.Ranks() // the later events have moved down by one rank
			continue
		}
		if remote {
			droppable++
		}
	}
	if late.Offers > 0 && (fresh.Offers == 0 || p.Random.Float64() < p.lateFirstChance) {
		return late.Rank, true
	}
	if fresh.Offers == 0 {
		return postponed.Rank, postponed.Offers > 0
	}
	return fresh.Rank, true
}

// linksAdmit reports whether the links let a message of kind k reach a node.
func (p *player) linksAdmit(to paxos.Address, k steer.Kind, remote, isLate bool) bool {
	switch {
	case !p.group.Has(to):
		return false
	case !remote && !p.mayDelayToSelf(k):
		return true
	case isLate:
		return p.lateKinds.Has(k)
	}
	return !p.blocked[k].Has(to)
}

// mayDelayToSelf reports whether the links apply to a message that a node sends to itself. Only a
// leader's own Acceptor may have to wait, as if for a slow disk.
func (p *player) mayDelayToSelf(k steer.Kind) bool {
	if k == steer.Prepare {
		return p.adversary != nil
	}
	return k == steer.Accept
}

// loses draws whether a message that cannot arrive is lost, instead of staying in flight.
func (p *player) loses(isLate bool) bool {
	if p.lossy && !isLate {
		return true
	}
	return p.isCrowded() && p.OneIn(4)
}

// awaits reports whether a node has a use for a kind of message. A late response is kept until it
// could be mistaken for a current one.
func (p *player) awaits(node paxos.Address, k steer.Kind) bool {
	l := p.LeaderRole(node)
	switch {
	case l == nil || p.isCrowded():
		return true
	case k == steer.Promise:
		return l.Scout != nil
	case k == steer.Accepted:
		return l.Commanders.Len() > 0
	case k == steer.Told:
		return p.View.Node(node).Replica.Reading != 0 // a read is in flight
	}
	return true
}

// deliver delivers the message of this rank.
func (p *player) deliver(rank int) {
	e := p.View.Pending(rank)
	p.stepsLeft--
	if e.Envelope.From != e.Node && p.leavesCopy(&e) {
		if p.copies == nil {
			p.copies = map[uint64]bool{}
		}
		p.copies[e.Message] = true
		// The copy is due no earlier than the original, which therefore keeps its rank.
		p.Do(p.ActOn(sim.Duplicate, rank))
	}
	p.Do(sim.Act{Kind: sim.Step, Which: uint8(rank)})
}

// leavesCopy draws whether a remote message is duplicated when it arrives.
func (p *player) leavesCopy(e *sim.Pending) bool {
	if p.adversary != nil && p.adversary.duplicates(steer.KindOf(e.Envelope.Message), e.ID <= p.lastLateID) {
		return true
	}
	return p.duplicate && !p.copies[e.Message] && p.OneIn(2)
}

// fireTimer fires the earliest timer that is wanted, and reports whether there is one.
func (p *player) fireTimer(wanted func(sim.Pending) bool) bool {
	if p.stepsLeft <= 0 || !p.Trigger(func(e sim.Pending) bool { return e.Kind == sim.Alarm && wanted(e) }) {
		return false
	}
	p.stepsLeft--
	return true
}
