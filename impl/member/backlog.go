package member

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// A member votes without waiting for its state machine, and the roles keep each vote and decision
// until its slot is applied. This file bounds both by dropping Accept and Decision messages, which
// is safe because the network may drop them too.
//
// A slow minority therefore stops voting, and later catches up from the log or from a snapshot. If
// the slow members are needed for a quorum, the leader's proposals wait for them, and so do its
// clients. Messages for the first unapplied slot are never dropped, so a member whose state machine
// runs always makes room again.

// A backlog admits entries to a table of slots while those that are not applied cost less than a
// limit. It counts the table once per sixteenth of the limit at most, so the cost for each entry is
// constant.
//
// Invariant: each entry that admit could have refused reduces room, and only a count raises it.
// Such entries therefore exceed the limit by the last of them at most.
type backlog[T any] struct {
	proposal func(T) paxos.Proposal

	room     int        // what may be admitted before the table is counted again
	resumeAt paxos.Slot // nothing is admitted until the slots below it are applied
}

// admit reports whether p may be added to the table at slot. next is the first unapplied slot.
func (b *backlog[T]) admit(table *paxos.Slots[T], next, slot paxos.Slot, p paxos.Proposal, limit int) bool {
	if slot <= next {
		return true
	}
	if old, ok := table.Get(slot); ok && len(p.Input) <= len(b.proposal(old).Input) {
		// A new leader proposes the reported votes again. Refusing them would gain nothing.
		return true
	}

	if b.room <= 0 && next >= b.resumeAt {
		b.count(table.From(next), limit)
	}
	if b.room <= 0 {
		return false
	}
	b.room -= costOf(p)
	return true
}

// count sets room if enough of the limit is free, and otherwise resumeAt.
func (b *backlog[T]) count(unapplied paxos.Slots[T], limit int) {
	used := 0
	for _, entry := range unapplied.All() {
		used += costOf(b.proposal(entry))
	}

	threshold := limit - limit/16
	if used <= threshold {
		b.room = limit - used
		return
	}

	for slot, entry := range unapplied.All() {
		used -= costOf(b.proposal(entry))
		if used <= threshold {
			b.resumeAt = slot + 1
			return
		}
	}
}

// admission decides which votes and decisions the node may store.
type admission struct {
	*nodeContext
	votes     backlog[paxos.Vote]
	decisions backlog[paxos.Proposal]
}

func newAdmission(ctx *nodeContext) *admission {
	a := &admission{nodeContext: ctx}
	a.votes.proposal = func(v paxos.Vote) paxos.Proposal { return v.Proposal }
	a.decisions.proposal = func(p paxos.Proposal) paxos.Proposal { return p }
	return a
}

// admitVote reports whether the node may handle an Accept.
func (a *admission) admitVote(node *paxos.Node, m paxos.Accept) bool {
	if node.Acceptor == nil {
		return true
	}

	// Later votes must not crowd out those that they wait for, or the log would advance by one slot
	// for each retransmission. These exceed the limit by what a leader has in flight.
	votes, next := &node.Acceptor.Accepted, node.Replica.Slot
	fillsGap := m.Slot < min(votes.Last(), next+currentSettings.alpha)
	if a.votes.admit(votes, next, m.Slot, m.Proposal, a.limits.backlogBytes) || fillsGap {
		return true
	}
	a.log.Warn("not voting until the state machine catches up", "slot", next, "refused", m.Slot)
	return false
}

// admitDecision reports whether the node may handle a Decision that it cannot apply yet.
func (a *admission) admitDecision(r *paxos.Replica, from paxos.Address, m paxos.Decision) bool {
	// Nobody would repeat the node's own decision. There are at most paxos.Config.Alpha of those.
	if r == nil || from == a.self {
		return true
	}
	return a.decisions.admit(&r.Decisions, r.Slot, m.Slot, m.Proposal, a.limits.backlogBytes)
}

// proposeFilter thins out the Propose messages for slots whose decisions wait for the state
// machine. The Replica does not know those decisions. It proposes for one used slot after another,
// and each such Propose fetches CatchupBatch decisions again.
//
// Invariant: the loss is fair. A busy member may never run out of waiting decisions, so each
// proposal passes once per InvokeRetransmit, and the leader finds a free slot for it.
type proposeFilter struct {
	*nodeContext
	since  time.Time
	passed []paxos.Proposal // since then, without their inputs

	asked    paxos.Address // the last request for missing decisions
	askedFor paxos.Slot
	askedAt  time.Time
}

func (f *proposeFilter) admit(p paxos.Proposal) bool {
	if f.now.Sub(f.since) >= f.scaled(paxos.InvokeRetransmit) {
		f.since, f.passed = f.now, nil
	}

	p.Input = ""
	if p == paxos.NoopProposal || slices.Contains(f.passed, p) {
		return false // a no-op only asks for the decision
	}
	f.passed = append(f.passed, p)
	return true
}

// admitRequest thins out the requests for one missing slot. A Replica that is far behind makes one
// for each new decision, and an earlier release responds to each with a whole batch.
func (f *proposeFilter) admitRequest(to paxos.Address, slot paxos.Slot) bool {
	if to == f.asked && slot == f.askedFor && f.now.Sub(f.askedAt) < f.scaled(paxos.CatchupInterval/2) {
		return false
	}
	f.asked, f.askedFor, f.askedAt = to, slot, f.now
	return true
}
