package episode

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file delivers the messages of a plan: a simulated run that consists of episodes, such as
// elections. An episode does not pick single messages. It sets the links, which say who receives
// which kinds of messages, and then calls deliverAll.
//
// A message that cannot arrive usually stays in flight. In the next episode it is late: it arrives
// only if the links admit late messages of its kind. That is how a Promise or an Accept outlives
// its ballot. The other messages are fresh, and a message between two different nodes is remote.
//
// The player p steers the simulator with acts. An act names a pending event by its rank, which is
// its position by due time, from 0. p.leader is the node that the episode is about. Some plans have
// an adversary, which also looks at the content of each message (see treatment.go).

const everyone = ^paxos.Addresses(0)

func allBut(a paxos.Address) paxos.Addresses { return ^paxos.AddressesOf(a) }

// maxPending is the number of pending events beyond which blocked messages are lost. Each step
// scans all of them.
const maxPending = 48

// isCrowded reports whether there are too many pending events. An adversary and a split plan, whose
// episodes are partitions, need more, because they keep late messages.
func (p *player) isCrowded() bool {
	if p.adversary != nil || p.plan.Split {
		return p.view.Len() > 3*maxPending
	}
	return p.view.Len() > maxPending
}

// network is the state of the network between the acts of a run.
type network struct {
	links
	lastLateID uint64          // pending events up to this ID are late
	copies     map[uint64]bool // the messages that were duplicated; their copies are late, too
	untilFault int             // the number of deliveries until a fault strikes; 0 or less: never
}

// links says which messages arrive. The others stay in flight, or are lost.
type links struct {
	group     paxos.Addresses           // only these nodes receive messages
	blocked   [numKinds]paxos.Addresses // the nodes that do not receive fresh messages of a kind
	lossy     bool                      // fresh messages that cannot arrive are lost
	lateKinds uint16                    // the set of kinds of which late messages arrive
	lateFirst float64                   // the probability that a late message goes before a fresh one
	reorder   bool                      // fresh messages arrive in random order
	duplicate bool                      // some messages arrive again later
	stepsLeft int                       // deliveries and timers until the episode is cut short
}

// connect draws new links for a group. p.style has the percentages that the run has drawn.
func (p *player) connect(group paxos.Addresses) {
	p.links = links{group: group, lossy: p.oneIn(4), reorder: p.oneIn(3), duplicate: p.oneIn(8), stepsLeft: 100}
	if p.oneIn(10) {
		p.stepsLeft = 1 + p.random.IntN(12)
	}
	// Unless followers are informed, the next leader has only the votes to tell what was decided.
	if !p.chance(p.style.informed) {
		p.blocked[decision] = allBut(p.leader)
	}
	if p.chance(p.style.noCatchUp) {
		p.blocked[decision], p.blocked[welcome] = p.blocked[decision].With(p.leader), everyone
	}
	if p.chance(p.style.partial) {
		// This leaves votes that nobody has counted, and late messages for later episodes.
		p.blocked[accept] = oneOf(p, allBut(p.leader), allBut(p.leader), paxos.AddressesOf(p.leader), everyone, 0)
		if p.blocked[accept] == 0 || p.oneIn(2) {
			p.blocked[accepted] = everyone
		}
	}
	if p.chance(p.style.blocked) {
		k := oneOf(p, prepare, promise, promise, promise, accept, preempted, propose, active, ask, told, told)
		p.blocked[k] = oneOf(p, everyone, paxos.Addresses(p.random.Uint32()))
	}
	if p.chance(p.style.late) {
		p.lateKinds, p.lateFirst = uint16(p.random.Uint32()), oneOf(p, 0, 0.1, 0.3, 1)
		if !p.oneIn(4) {
			p.lateKinds &^= 1 << decision // a late Decision tends to end the disagreement that episodes built up
		}
	}
}

// markPendingLate makes all messages in flight late.
func (p *player) markPendingLate() {
	for i := range p.view.Len() {
		p.lastLateID = max(p.lastLateID, p.view.Pending(i).ID)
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
			if l := p.leaderRole(p.leader); l == nil || l.Scout == nil || !p.fireTimer(p.isScoutTimer) {
				return
			}
			continue
		}
		p.deliver(rank)
		if p.untilFault--; p.untilFault == 0 {
			p.injectFault()
		}
	}
}

// isScoutTimer reports whether t makes the Scout of p.leader send its Prepare again early.
func (p *player) isScoutTimer(t sim.Pending) bool {
	return t.Node == p.leader && t.Timer.Kind == paxos.EarlyRetransmit &&
		t.Timer.Role == p.leaderRole(t.Node).Scout.ID()
}

// ranks returns the number of pending events that an act can select. An act has one byte for a
// rank.
func (p *player) ranks() int { return min(p.view.Len(), 256) }

// nextMessage returns the rank of the message that arrives next. It first drops those that are
// lost.
func (p *player) nextMessage() (rank int, found bool) {
	// A postponed message is one that the adversary lets arrive only if no other can.
	fresh, late, postponed := choice{random: p.reorder}, choice{random: true}, choice{random: true}
	droppable := 0 // the rank among the messages that Drop can select
	for i, end := 0, p.ranks(); i < end; i++ {
		if !p.view.Counts(sim.Deliver, i) {
			continue
		}
		e := p.view.Pending(i)
		k, remote := kindOf(e.Envelope.Message), e.Envelope.From != e.Node
		isLate := e.ID <= p.lastLateID || p.copies[e.Message]
		arrives := p.group.Has(e.Node)
		switch {
		case !remote && !p.mayDelayToSelf(k): // only the group matters
		case isLate:
			arrives = arrives && p.lateKinds&(1<<k) != 0
		default:
			arrives = arrives && !p.blocked[k].Has(e.Node)
		}
		treated := p.treat(e, isLate)
		arrives = arrives && (treated == pass || treated == postpone)
		switch {
		case arrives && isLate && !p.awaits(e.Node, k): // the message stays in flight
		case arrives && treated == postpone:
			postponed.offer(p, i)
		case arrives && isLate && remote:
			late.offer(p, i)
		case arrives:
			fresh.offer(p, i)
		case remote && (treated == discard || p.loses(isLate)):
			p.do(sim.Act{Kind: sim.Drop, Which: uint8(droppable)})
			i, end = i-1, p.ranks() // the later events have moved down by one rank
			continue
		}
		if remote {
			droppable++
		}
	}
	if late.seen > 0 && (fresh.seen == 0 || p.random.Float64() < p.lateFirst) {
		return late.rank, true
	}
	if fresh.seen == 0 {
		return postponed.rank, postponed.seen > 0
	}
	return fresh.rank, true
}

// mayDelayToSelf reports whether the links apply to a message that a node sends to itself. Only a
// leader's own Acceptor may have to wait, as if for a slow disk.
func (p *player) mayDelayToSelf(k kind) bool {
	if k == prepare {
		return p.adversary != nil
	}
	return k == accept
}

// loses draws whether a message that cannot arrive is lost, instead of staying in flight.
func (p *player) loses(isLate bool) bool {
	if p.lossy && !isLate {
		return true
	}
	return p.isCrowded() && p.oneIn(4)
}

// awaits reports whether a node has a use for a kind of message. A late response is kept until it
// could be mistaken for a current one.
func (p *player) awaits(node paxos.Address, k kind) bool {
	l := p.leaderRole(node)
	switch {
	case l == nil || p.isCrowded():
		return true
	case k == promise:
		return l.Scout != nil
	case k == accepted:
		return l.Commanders.Len() > 0
	case k == told:
		return p.view.Node(node).Replica.Reading != 0 // a read is in flight
	}
	return true
}

// deliver delivers the message of this rank.
func (p *player) deliver(rank int) {
	e := p.view.Pending(rank)
	p.stepsLeft--
	if e.Envelope.From != e.Node && p.leavesCopy(&e) {
		if p.copies == nil {
			p.copies = map[uint64]bool{}
		}
		p.copies[e.Message] = true
		which := 0
		for i := range rank {
			if p.view.Counts(sim.Duplicate, i) {
				which++
			}
		}
		// The copy is due no earlier than the original, which therefore keeps its rank.
		p.do(sim.Act{Kind: sim.Duplicate, Which: uint8(which)})
	}
	p.do(sim.Act{Kind: sim.Step, Which: uint8(rank)})
}

// leavesCopy draws whether a remote message is duplicated when it arrives.
func (p *player) leavesCopy(e *sim.Pending) bool {
	if p.adversary != nil && p.adversary.duplicates(kindOf(e.Envelope.Message), e.ID <= p.lastLateID) {
		return true
	}
	return p.duplicate && !p.copies[e.Message] && p.oneIn(2)
}

// fireTimer fires the earliest timer that is wanted, and reports whether there is one.
func (p *player) fireTimer(wanted func(sim.Pending) bool) bool {
	if p.stepsLeft <= 0 || !p.trigger(func(e sim.Pending) bool { return e.Kind == sim.Alarm && wanted(e) }) {
		return false
	}
	p.stepsLeft--
	return true
}

// trigger makes the earliest wanted event happen, and reports whether there is one.
func (p *player) trigger(wanted func(sim.Pending) bool) bool {
	rank, found := p.find(wanted)
	if found {
		p.do(sim.Act{Kind: sim.Step, Which: uint8(rank)})
	}
	return found
}

// find returns the rank of the earliest wanted event.
func (p *player) find(wanted func(sim.Pending) bool) (rank int, found bool) {
	for i := range p.ranks() {
		if wanted(p.view.Pending(i)) {
			return i, true
		}
	}
	return 0, false
}

// A choice picks the first of the ranks that it is offered, or a random one.
type choice struct {
	random bool
	seen   int // the number of offers so far
	rank   int // the pick, if seen > 0
}

func (c *choice) offer(p *player, rank int) {
	c.seen++
	replaces := c.seen > 1 && c.random && p.oneIn(c.seen) // reservoir sampling
	if c.seen == 1 || replaces {
		c.rank = rank
	}
}
