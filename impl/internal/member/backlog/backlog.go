package backlog

import (
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// A member votes without waiting for its state machine, and the roles keep each vote and decision
// until its slot is applied. This file bounds both by dropping Accept and Decision messages.
//
// A slow minority therefore stops voting, and later catches up from the log or from a snapshot. If
// the slow members are needed for a quorum, the leader's proposals wait for them, and so do its
// clients.

// A backlog guards one table of slots, the votes or the decisions. It admits entries while those
// that are not applied take less memory than a limit. Adding up the table is slow, so the backlog
// does that at most once per sixteenth of the limit, and the cost for each entry is constant.
//
// Invariant: each entry that admit could have refused reduces room, and only a count raises it.
// Such entries therefore exceed the limit by the last of them at most.
type backlog[T any] struct {
	proposal func(T) paxos.Proposal

	room     int        // the bytes that may be admitted before the table is counted again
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
	b.room -= base.CostOf(p)
	return true
}

// count sets room if enough of the limit is free, and otherwise resumeAt.
func (b *backlog[T]) count(unapplied paxos.Slots[T], limit int) {
	used := 0
	for _, entry := range unapplied.All() {
		used += base.CostOf(b.proposal(entry))
	}

	threshold := limit - limit/16
	if used <= threshold {
		b.room = limit - used
		return
	}

	for slot, entry := range unapplied.All() {
		used -= base.CostOf(b.proposal(entry))
		if used <= threshold {
			b.resumeAt = slot + 1
			return
		}
	}
}

// Admission decides which votes and decisions the node may store.
type Admission struct {
	env       *base.Env
	votes     backlog[paxos.Vote]
	decisions backlog[paxos.Proposal]
}

// NewAdmission returns an Admission for a node without a backlog.
func NewAdmission(env *base.Env) *Admission {
	a := &Admission{env: env}
	a.votes.proposal = func(v paxos.Vote) paxos.Proposal { return v.Proposal }
	a.decisions.proposal = func(p paxos.Proposal) paxos.Proposal { return p }
	return a
}

// WithholdsVote reports whether to drop an Accept, for which the backlog has no room.
func (a *Admission) WithholdsVote(node *base.Node, m paxos.Accept) bool {
	if node.Acceptor == nil {
		return false
	}

	// A vote that fills a gap is admitted beyond the limit, because the later votes wait for it.
	// Otherwise the log would advance by one slot for each retransmission. Such votes exceed the
	// limit by what a leader has in flight.
	votes, next := &node.Acceptor.Accepted, node.Replica.Slot
	fillsGap := m.Slot < min(votes.Last(), next+paxos.DefaultWindow)
	if a.votes.admit(votes, next, m.Slot, m.Proposal, a.env.Limits.BacklogBytes) || fillsGap {
		return false
	}
	a.env.Log.Warn("not voting until the state machine catches up", "slot", next, "refused", m.Slot)
	return true
}

// WithholdsDecision reports whether to drop a Decision that the node cannot apply yet.
func (a *Admission) WithholdsDecision(r *paxos.Replica, from paxos.NodeID, m paxos.Decision) bool {
	// Nobody would repeat the node's own decision. There are at most paxos.Config.Alpha of those.
	if r == nil || from == a.env.Self {
		return false
	}
	return !a.decisions.admit(&r.Decisions, r.Slot, m.Slot, m.Proposal, a.env.Limits.BacklogBytes)
}

// RefusesVotes reports whether the node must apply more slots before it may vote again.
func (a *Admission) RefusesVotes(r *paxos.Replica) bool { return r.Slot < a.votes.resumeAt }
