package plan

import (
	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file says what the adversary (see adversary.go), which steers a simulated run, does with
// each message. Its aim is to get a slot decided twice, or to get a stale read. It reads the
// contents of the messages, and follows three rules:
//
//   - What would tell a node the decision of a slot arrives last, or never.
//   - No more Acceptors vote for a value than it takes to decide it.
//   - A late message waits until it could be mistaken for a current one.
//
// The run consists of exchanges: periods in which one node, the actor, campaigns, proposes or
// reads. A message is late if an earlier exchange has left it in flight.

// A treatment is the adversary's choice for one message. It applies on top of the exchange, which
// says who receives which kinds of messages.
type treatment int

const (
	pass     treatment = iota // it arrives if the exchange admits it
	postpone                  // the same, but only when no other message can arrive
	withhold                  // it stays in flight
	discard                   // it is lost; a node's message to itself is withheld instead
)

// treat returns the treatment of a pending message.
func (a *adversary) treat(e sim.Pending, isLate bool, actor paxos.Address) treatment {
	if m, ok := e.Envelope.Message.(paxos.Decision); ok {
		a.noteDecision(m)
	}
	if a.copies[e.Message] && e.ID > a.lastLateID {
		return withhold // a duplicate that is not yet late is for a later episode
	}
	n := a.View.Node(e.Node)
	if n == nil || n.Replica == nil {
		return pass
	}
	lags := e.Node == a.laggard && n.Replica.Slot >= a.lagsFrom
	ignorant := lags || a.hiddenFrom.Has(e.Node) // the node is to learn no decision
	wouldDepose := ignorant && n.Leader != nil && n.Leader.Active
	switch m := e.Envelope.Message.(type) {
	case paxos.Prepare:
		if isLate && !a.kept.Has(steer.Prepare) {
			return discard
		}
	case paxos.Promise:
		if isLate && e.Node != actor {
			return withhold
		}
		for slot, vote := range m.AcceptedProposals.All() {
			if a.isDecided(slot, vote.Proposal) {
				return postpone
			}
		}
	case paxos.Accept:
		return a.treatAccept(m, e.Envelope.From, n, isLate, actor)
	case paxos.Accepted:
		if !isLate {
			break
		}
		lacksCommander := n.Leader != nil && !n.Leader.Commanders.Has(m.Slot)
		if e.Node != actor || lacksCommander {
			return withhold
		}
	case paxos.Preempted:
		switch {
		case !isLate && !wouldDepose:
			return postpone
		case !a.kept.Has(steer.Preempted):
			return discard
		case e.Node != actor || n.Leader == nil || n.Leader.Scout == nil:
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
		case ignorant && a.decidedTwice:
			return withhold // the run's last episode delivers it
		case ignorant:
			return discard
		}
	case paxos.Welcome:
		if ignorant || a.decidedTwice { // its snapshot would overwrite the evidence of the bug
			return discard
		}
	case paxos.Told: // the response to a read
		if m.Slot > n.Replica.Slot {
			return postpone
		}
	}
	return pass
}

// treatAccept is treat for an Accept.
func (a *adversary) treatAccept(m paxos.Accept, from paxos.Address, to *paxos.Node, isLate bool,
	actor paxos.Address) treatment {
	isDecided := a.isDecided(m.Slot, m.Proposal)
	if isLate && a.deliversOvertaken && isOvertaken(m, to) {
		return pass
	}
	if isLate {
		if isDecided || m.Slot < to.Replica.Slot {
			return discard
		}
		if l := a.LeaderRole(actor); l == nil || l.Commanders.Len() == 0 {
			return withhold // until the actor is in phase 2, so that it competes with those Accepts
		}
		return pass
	}
	if l := a.LeaderRole(from); l == nil || !l.Commanders.Has(m.Slot) {
		return withhold // the sender no longer counts votes
	}
	if isDecided && a.hiddenFrom.Has(from) {
		return withhold // more votes would tell the sender the decision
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

// duplicates reports whether a message leaves a copy in flight when it arrives. A response does so
// even if it is late, because it is not known which later request the response could be mistaken
// for.
func (a *adversary) duplicates(k steer.Kind, isLate bool) bool {
	switch k {
	case steer.Promise, steer.Accepted, steer.Told:
		return a.kept.Has(k)
	case steer.Propose, steer.Accept, steer.Welcome:
		return a.kept.Has(k) && !isLate
	}
	return false
}

// noteDecision records a Decision that is in flight. The first one that contradicts another cuts
// the exchange short.
func (a *adversary) noteDecision(m paxos.Decision) {
	if first, ok := a.decision(m.Slot); !ok {
		a.decided[m.Slot] = m.Proposal
	} else if first != m.Proposal && !a.decidedTwice {
		a.decidedTwice = true
		a.last.stepsLeft = 0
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
	return p.View.Decision(slot)
}

func (a *adversary) isDecided(slot paxos.Slot, proposal paxos.Proposal) bool {
	first, ok := a.decision(slot)
	return ok && first == proposal
}
