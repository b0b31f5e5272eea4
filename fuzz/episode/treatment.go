package episode

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file says what the adversary does with each message. It reads their contents, and follows
// three rules:
//
//   - What would tell a node the decision of a slot arrives last, or never.
//   - No more Acceptors vote for a value than it takes to decide it.
//   - A late message waits until it could be mistaken for a current one.

// A treatment overrides the links for one message.
type treatment int

const (
	pass     treatment = iota // it arrives if the links allow that
	postpone                  // the same, but only when no other message can arrive
	withhold                  // it stays in flight
	discard                   // it is lost; a node's message to itself is withheld instead
)

// treat returns the treatment of a pending message.
func (p *player) treat(e sim.Pending, isLate bool) treatment {
	a := p.adversary
	if a == nil {
		return pass
	}
	if m, ok := e.Envelope.Message.(paxos.Decision); ok {
		p.noteDecision(m)
	}
	if p.copies[e.Message] && e.ID > p.lastHeld {
		return withhold // a copy is for a later episode
	}
	n := p.view.Node(e.Node)
	if n == nil || n.Replica == nil {
		return pass
	}
	ignorant := a.ignorant.Has(e.Node) || e.Node == a.laggard && n.Replica.Slot >= a.lagsFrom
	wouldDepose := ignorant && n.Leader != nil && n.Leader.Active
	switch m := e.Envelope.Message.(type) {
	case paxos.Prepare:
		if isLate && !a.keeps(prepare) {
			return discard
		}
	case paxos.Promise:
		if isLate && e.Node != p.leader {
			return withhold
		}
		for slot, vote := range m.AcceptedProposals.All() {
			if p.isDecided(slot, vote.Proposal) {
				return postpone
			}
		}
	case paxos.Accept:
		return p.treatAccept(e.Envelope.From, n, m, isLate)
	case paxos.Accepted:
		if isLate && (e.Node != p.leader || n.Leader != nil && !n.Leader.Commanders.Has(m.Slot)) {
			return withhold
		}
	case paxos.Preempted:
		switch {
		case !isLate && !wouldDepose:
			return postpone
		case !a.keeps(preempted):
			return discard
		case e.Node != p.leader || n.Leader == nil || n.Leader.Scout == nil:
			return withhold
		}
	case paxos.Active, paxos.Stalled:
		if isLate || wouldDepose {
			return discard
		}
		return postpone
	case paxos.Decision:
		known, ok := n.Replica.Decisions.Get(m.Slot)
		switch {
		case ok && known != m.Proposal:
			return discard // the node would panic, which ends the run
		case ignorant && a.disputed:
			return withhold // the probe delivers it
		case ignorant:
			return discard
		}
	case paxos.Welcome:
		if ignorant || a.disputed { // it would replace a state that is wrong
			return discard
		}
	case paxos.Told:
		if m.Slot > n.Replica.Slot {
			return postpone
		}
	}
	return pass
}

func (p *player) treatAccept(from paxos.Address, to *paxos.Node, m paxos.Accept, isLate bool) treatment {
	isDecided := p.isDecided(m.Slot, m.Proposal)
	if isLate && p.adversary.hoards && isOvertaken(m, to) {
		return pass
	}
	if isLate {
		if isDecided || m.Slot < to.Replica.Slot {
			return discard
		}
		if l := p.leaderRole(p.leader); l == nil || l.Commanders.Len() == 0 {
			return withhold // until it can cross the Accepts of a later ballot
		}
		return pass
	}
	if l := p.leaderRole(from); l == nil || !l.Commanders.Has(m.Slot) || isDecided && p.adversary.ignorant.Has(from) {
		return withhold
	}
	return postpone // the votes so far may be enough
}

// isOvertaken reports whether a node has promised or voted in a higher ballot than an Accept's, and
// has yet to execute its slot.
func isOvertaken(m paxos.Accept, n *paxos.Node) bool {
	if n.Acceptor == nil || m.Slot < n.Replica.Slot {
		return false
	}
	vote, _ := n.Acceptor.Accepted.Get(m.Slot)
	return m.BallotNum.Less(n.Acceptor.BallotNum) || m.BallotNum.Less(vote.BallotNum)
}

func (a *adversary) keeps(k kind) bool { return a.kept&(1<<k) != 0 }

// duplicates reports whether a message leaves a copy when it arrives. A late response does so
// again, because only one of many later requests may be the one that it can be mistaken for.
func (a *adversary) duplicates(k kind, isLate bool) bool {
	switch k {
	case promise, accepted, told:
		return a.keeps(k)
	case propose, accept, welcome:
		return a.keeps(k) && !isLate
	}
	return false
}

// noteDecision records a Decision that is in flight. The first dispute cuts the episode short.
func (p *player) noteDecision(m paxos.Decision) {
	a := p.adversary
	if first, ok := p.decision(m.Slot); !ok {
		a.decided[m.Slot] = m.Proposal
	} else if first != m.Proposal && !a.disputed {
		a.disputed, p.steps = true, 0
	}
}

// decision returns the first value that was decided in a slot. Only an adversary knows of those
// that no node has executed.
func (p *player) decision(slot paxos.Slot) (paxos.Proposal, bool) {
	if a := p.adversary; a != nil {
		if first, ok := a.decided[slot]; ok {
			return first, true
		}
	}
	return p.view.Decision(slot)
}

func (p *player) isDecided(slot paxos.Slot, proposal paxos.Proposal) bool {
	first, ok := p.decision(slot)
	return ok && first == proposal
}
