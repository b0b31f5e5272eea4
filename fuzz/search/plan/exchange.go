package plan

import (
	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file delivers the messages of a plan. An episode does not pick single messages. It begins an
// exchange, which says who receives which kinds of messages, and then calls deliverAll:
//
//	x := p.begin(exchange{actor: leader, group: steer.Everyone, stepsLeft: 100})
//	x.block(steer.Accepted, steer.Everyone)
//	x.callWrite(leader)
//	x.deliverAll() // all nodes vote, but the leader does not hear of it
//
// A message that cannot arrive usually stays in flight. After markPendingLate it is late: it
// arrives only in an exchange that admits late messages of its kind. That is how a Promise or an
// Accept outlives its ballot. The other messages are fresh, and a message between two nodes is
// remote.

// An exchange is a period in which one node acts, and only some messages arrive. The others stay in
// flight, or are lost.
type exchange struct {
	*player // has what outlasts an exchange: which messages are late, and when a fault strikes

	actor           paxos.Address                   // the node that campaigns, proposes or reads
	group           paxos.Addresses                 // only these nodes receive messages
	blocked         [steer.NumKinds]paxos.Addresses // the nodes that do not receive fresh messages of a kind
	lossy           bool                            // fresh messages that cannot arrive are lost
	lateKinds       steer.Kinds                     // the kinds of which late messages arrive
	lateFirstChance float64                         // the probability that a late message goes before a fresh one
	reorder         bool                            // fresh messages arrive in random order
	duplicate       bool                            // some messages arrive again later
	stepsLeft       int                             // deliveries and timers until the exchange is cut short
}

// begin ends the latest exchange, and begins x.
func (p *player) begin(x exchange) *exchange {
	x.player = p
	p.last = &x
	return &x
}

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

// block keeps the fresh messages of a kind from exactly these nodes.
func (x *exchange) block(kind steer.Kind, nodes paxos.Addresses) { x.blocked[kind] = nodes }

// markPendingLate makes all messages in flight late.
func (p *player) markPendingLate() {
	for i := range p.View.Len() {
		p.lastLateID = max(p.lastLateID, p.View.Pending(i).ID)
	}
}

// deliverAll delivers messages until none can arrive.
func (x *exchange) deliverAll() {
	for x.stepsLeft > 0 {
		rank, found := x.nextMessage()
		if x.stepsLeft <= 0 {
			return // within nextMessage, the adversary has seen a slot decided twice
		}
		if !found {
			// A Scout that has caught up prepares again at once, in a step of its own.
			if l := x.LeaderRole(x.actor); l == nil || l.Scout == nil || !x.fireTimer(x.isScoutTimer) {
				return
			}
			continue
		}
		x.deliver(rank)
		x.deliveriesToFault--
		if x.deliveriesToFault == 0 {
			x.injectFault()
		}
	}
}

// isScoutTimer reports whether t makes the Scout of the actor send its Prepare again early.
func (x *exchange) isScoutTimer(t sim.Pending) bool {
	return t.Node == x.actor && t.Timer.Kind == paxos.EarlyRetransmit &&
		t.Timer.Role == x.LeaderRole(t.Node).Scout.ID()
}

// nextMessage returns the rank of the message that arrives next. It first drops those that are
// lost. A rank is a position among the pending events, by due time.
//
// Each message that can arrive is offered to one of three choices: late, fresh or postponed. An
// adversary may also treat a message: pass it, postpone it, withhold it in flight, or discard it.
func (x *exchange) nextMessage() (rank int, found bool) {
	// A postponed message is one that the adversary lets arrive only if no other can.
	postponed := steer.Choice{IsRandom: true}
	late := steer.Choice{IsRandom: true}
	fresh := steer.Choice{IsRandom: x.reorder}
	droppable := 0 // Drop selects by the position among the remote messages, not by the rank
	for i, end := 0, x.Ranks(); i < end; i++ {
		if !x.View.Counts(sim.Deliver, i) {
			continue
		}
		e := x.View.Pending(i)
		k := steer.KindOf(e.Envelope.Message)
		remote := e.Envelope.From != e.Node
		isLate := e.ID <= x.lastLateID || x.copies[e.Message] // a duplicate's copy is late too
		treated := pass
		if x.adversary != nil { // it also looks at the content of each message
			treated = x.adversary.treat(e, isLate, x.actor)
		}
		arrives := x.admits(e.Node, k, remote, isLate) && (treated == pass || treated == postpone)
		switch {
		case arrives && isLate && !x.awaits(e.Node, k): // the message stays in flight
		case arrives && treated == postpone:
			postponed.Offer(x.Dice, i)
		case arrives && isLate && remote:
			late.Offer(x.Dice, i)
		case arrives:
			fresh.Offer(x.Dice, i)
		case remote && (treated == discard || x.loses(isLate)):
			x.Do(sim.Act{Kind: sim.Drop, Which: uint8(droppable)})
			i, end = i-1, x.Ranks() // the later events have moved down by one rank
			continue
		}
		if remote {
			droppable++
		}
	}
	if late.Offers > 0 && (fresh.Offers == 0 || x.Random.Float64() < x.lateFirstChance) {
		return late.Rank, true
	}
	if fresh.Offers == 0 {
		return postponed.Rank, postponed.Offers > 0
	}
	return fresh.Rank, true
}

// admits reports whether the exchange lets a message of kind k reach a node.
func (x *exchange) admits(to paxos.Address, k steer.Kind, remote, isLate bool) bool {
	switch {
	case !x.group.Has(to):
		return false
	case !remote && !x.mayDelayToSelf(k):
		return true
	case isLate:
		return x.lateKinds.Has(k)
	}
	return !x.blocked[k].Has(to)
}

// mayDelayToSelf reports whether an exchange may block a message that a node sends to itself. Only
// a leader's own Acceptor may have to wait, as if for a slow disk.
func (p *player) mayDelayToSelf(k steer.Kind) bool {
	if k == steer.Prepare {
		return p.adversary != nil
	}
	return k == steer.Accept
}

// loses draws whether a message that cannot arrive is lost, instead of staying in flight.
func (x *exchange) loses(isLate bool) bool {
	if x.lossy && !isLate {
		return true
	}
	return x.isCrowded() && x.OneIn(4)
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
func (x *exchange) deliver(rank int) {
	e := x.View.Pending(rank)
	x.stepsLeft--
	if e.Envelope.From != e.Node && x.leavesCopy(&e) {
		x.copies[e.Message] = true
		// The copy is due no earlier than the original, which therefore keeps its rank.
		x.Do(x.ActOn(sim.Duplicate, rank))
	}
	x.Do(sim.Act{Kind: sim.Step, Which: uint8(rank)})
}

// leavesCopy draws whether a remote message is duplicated when it arrives.
func (x *exchange) leavesCopy(e *sim.Pending) bool {
	if x.adversary != nil && x.adversary.duplicates(steer.KindOf(e.Envelope.Message), e.ID <= x.lastLateID) {
		return true
	}
	return x.duplicate && !x.copies[e.Message] && x.OneIn(2)
}

// fireTimer fires the earliest timer that is wanted, and reports whether there is one.
func (x *exchange) fireTimer(wanted func(sim.Pending) bool) bool {
	if x.stepsLeft <= 0 || !x.Trigger(func(e sim.Pending) bool { return e.Kind == sim.Alarm && wanted(e) }) {
		return false
	}
	x.stepsLeft--
	return true
}
