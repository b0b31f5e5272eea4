package episode

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

const everyone = ^paxos.Addresses(0)

func allBut(a paxos.Address) paxos.Addresses { return ^paxos.AddressesOf(a) }

// maxPending is the number of pending events beyond which blocked messages are lost. Each step
// scans all of them.
const maxPending = 48

// isCrowded reports whether there are too many pending events. An adversary and a split plan need
// more, because they keep late messages.
func (p *player) isCrowded() bool {
	if p.adversary != nil || p.plan.Split {
		return p.view.Len() > 3*maxPending
	}
	return p.view.Len() > maxPending
}

// network is the state of the network between the acts of a run.
type network struct {
	links
	lastHeld   uint64          // pending events up to this ID are late: earlier episodes left them
	copies     map[uint64]bool // the messages that were duplicated; their copies are late, too
	untilFault int             // a fault strikes when this reaches 0; 0 means never
}

// links says which messages arrive. The others stay in flight, or are lost.
type links struct {
	group     paxos.Addresses        // only these nodes receive messages
	blocked   [kinds]paxos.Addresses // the nodes that do not receive new messages of a kind
	lossy     bool                   // new messages that cannot arrive are lost
	late      uint16                 // the set of kinds of which late messages arrive
	release   float64                // probability that a late message is the next to arrive
	reorder   bool                   // new messages arrive in random order
	duplicate bool                   // some messages arrive again later
	steps     int                    // deliveries and timers until the episode is cut short
}

// connect draws new links for a group.
func (p *player) connect(group paxos.Addresses) {
	p.links = links{group: group, lossy: p.oneIn(4), reorder: p.oneIn(3), duplicate: p.oneIn(8), steps: 100}
	if p.oneIn(10) {
		p.steps = 1 + p.random.IntN(12)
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
		p.late, p.release = uint16(p.random.Uint32()), oneOf(p, 0, 0.1, 0.3, 1)
		if !p.oneIn(4) {
			p.late &^= 1 << decision // a late Decision tends to repair what earlier episodes built up
		}
	}
}

// holdPending makes all messages in flight late.
func (p *player) holdPending() {
	for i := range p.view.Len() {
		p.lastHeld = max(p.lastHeld, p.view.Pending(i).ID)
	}
}

// work delivers messages until none can arrive.
func (p *player) work() {
	for p.steps > 0 {
		rank, found := p.nextMessage()
		if p.steps <= 0 {
			return // the adversary has seen a dispute
		}
		if !found {
			// A Scout that has caught up prepares again at once, in a step of its own.
			if l := p.leaderRole(p.leader); l == nil || l.Scout == nil || !p.fireTimer(p.isScoutAsk) {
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

func (p *player) isScoutAsk(t sim.Pending) bool {
	return t.Node == p.leader && t.Timer.Kind == paxos.EarlyRetransmit && t.Timer.Role == p.leaderRole(t.Node).Scout.ID()
}

// ranks returns the number of pending events that an act can select.
func (p *player) ranks() int { return min(p.view.Len(), 256) }

// nextMessage returns the rank of the message that arrives next. It first drops those that are
// lost.
func (p *player) nextMessage() (rank int, found bool) {
	fresh, late, postponed := choice{random: p.reorder}, choice{random: true}, choice{random: true}
	droppable := 0 // the rank among the messages that Drop can select
	for i, end := 0, p.ranks(); i < end; i++ {
		if !p.view.Counts(sim.Deliver, i) {
			continue
		}
		e := p.view.Pending(i)
		k, remote := kindOf(e.Envelope.Message), e.Envelope.From != e.Node
		isLate := e.ID <= p.lastHeld || p.copies[e.Message]
		arrives := p.group.Has(e.Node)
		switch {
		case !remote && k != accept && (k != prepare || p.adversary == nil):
			// Only a leader's own Acceptor may wait, as if for a slow disk.
		case isLate:
			arrives = arrives && p.late&(1<<k) != 0
		default:
			arrives = arrives && !p.blocked[k].Has(e.Node)
		}
		treated := p.treat(e, isLate)
		arrives = arrives && (treated == pass || treated == postpone)
		switch {
		case arrives && isLate && !p.awaits(e.Node, k):
		case arrives && treated == postpone:
			postponed.offer(p, i)
		case arrives && isLate && remote:
			late.offer(p, i)
		case arrives:
			fresh.offer(p, i)
		case remote && (treated == discard || p.lossy && !isLate || p.isCrowded() && p.oneIn(4)):
			p.do(sim.Act{Kind: sim.Drop, Which: uint8(droppable)})
			i, end = i-1, p.ranks()
			continue
		}
		if remote {
			droppable++
		}
	}
	if late.seen > 0 && (fresh.seen == 0 || p.random.Float64() < p.release) {
		return late.rank, true
	}
	if fresh.seen == 0 {
		return postponed.rank, postponed.seen > 0
	}
	return fresh.rank, true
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
		return p.view.Node(node).Replica.Reading != 0
	}
	return true
}

// deliver delivers the message of this rank.
func (p *player) deliver(rank int) {
	e := p.view.Pending(rank)
	p.steps--
	copied := p.adversary != nil && p.adversary.duplicates(kindOf(e.Envelope.Message), e.ID <= p.lastHeld)
	if e.Envelope.From != e.Node && (copied || p.duplicate && !p.copies[e.Message] && p.oneIn(2)) {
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

// fireTimer fires the earliest timer that is wanted, and reports whether there is one.
func (p *player) fireTimer(wanted func(sim.Pending) bool) bool {
	if p.steps <= 0 || !p.trigger(func(e sim.Pending) bool { return e.Kind == sim.Alarm && wanted(e) }) {
		return false
	}
	p.steps--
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
	seen   int
	rank   int
}

func (c *choice) offer(p *player, rank int) {
	if c.seen++; c.seen == 1 || c.random && p.oneIn(c.seen) {
		c.rank = rank
	}
}
