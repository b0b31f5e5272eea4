package member

import (
	"context"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// Promote makes this node, a learner, a voting member. It catches up first, and returns once its
// vote counts; at a node that votes it does nothing. After an error that wraps ErrUnknown, the node
// may still become a member.
func (m *Member) Promote(ctx context.Context) error {
	done := make(chan error, 1)
	r := &promotionRequest{done: func(err error) { done <- err }}
	return m.request(ctx, r, func() { m.core.nonVoter.cancel(r) }, done, ErrUnknown)
}

// nonVoter keeps a learner out of the membership. To the roles, a learner is a node that has joined
// and whose timers for Replica.AskMissing never fire: that handler would request a vote. The
// nonVoter asks for missing decisions in its place, and the leader sends it a copy of each decision
// and heartbeat.
//
// Invariants:
//   - The voters keep no state for a learner, except that it has recently greeted them. It is in no
//     quorum, and nobody waits for it.
//   - A node whose ID is a member is never a learner: the quorums count it, so it must get its
//     vote.
//   - Every timer that was held back is set again when the node stops being a learner.
type nonVoter struct {
	*nodeContext
	members *membership
	timers  *timerQueue
	catchUp func(*readBarrier) bool

	enabled bool // Options.Learner is set, and Promote has not been called
	held    []paxos.Timer
	requestList[promotionRequest]

	missing      paxos.Slot // the slot that blocks execution, or 0
	missingSince time.Time  // or when it was last asked for
	asked        bool
}

// A promotionRequest asks that this node get a vote.
type promotionRequest struct {
	barrier readBarrier
	done    func(err error)
}

func (v *nonVoter) isLearner(node *paxos.Node) bool {
	return v.enabled && node.Acceptor == nil && !v.members.currentAndFuture().Has(v.self)
}

// holdTimer keeps a timer that would make a learner request a vote, and reports whether it did.
func (v *nonVoter) holdTimer(node *paxos.Node, t paxos.Timer) bool {
	asksMissing := t.Kind == paxos.CatchupTimeout || t.Kind == paxos.AskTimeout
	ofOtherRole := node.Replica == nil || t.Role != node.Replica.ID()
	if !asksMissing || ofOtherRole || !v.isLearner(node) {
		return false
	}
	v.held = append(v.held, t)
	return true
}

// ignores reports whether a learner drops a message. It has no Leader role to forward proposals. If
// it supplied decisions, a joining node would take them for progress, and go on sending it
// proposals.
func (v *nonVoter) ignores(node *paxos.Node, message paxos.Message) bool {
	_, isPropose := message.(paxos.Propose)
	return isPropose && v.isLearner(node)
}

// askMissing returns the request for a decision that a learner lacks, if one is due. Like
// Replica.AskMissing, it asks periodically, and at once while it is catching up.
func (v *nonVoter) askMissing(node *paxos.Node) (request paxos.Propose, due bool) {
	r := node.Replica
	nothingMissing := r == nil || r.Slot >= r.NextSlot
	if nothingMissing || r.Leader == v.self || !v.isLearner(node) {
		v.missing, v.asked = 0, false
		return request, false
	}
	if r.Slot != v.missing {
		due = v.asked || r.Slot+paxos.CatchupBatch < r.NextSlot
		v.missing = r.Slot
		v.missingSince = v.now
		v.asked = false
	}

	if !due && v.now.Sub(v.missingSince) < v.scaled(paxos.CatchupInterval/2) {
		return request, false
	}

	v.missingSince, v.asked = v.now, true
	own, _ := r.Proposals.Get(r.Slot) // or a no-op
	return paxos.Propose{Slot: r.Slot, Proposal: own}, true
}

// tick advances the promotions. unavailable is why the member serves no requests, or nil.
func (v *nonVoter) tick(node *paxos.Node, unavailable error) {
	v.requests = slices.DeleteFunc(v.requests, func(r *promotionRequest) bool {
		switch {
		case unavailable != nil && r.barrier.passed:
			r.done(outcomeUnknown(unavailable))
		case unavailable != nil:
			r.done(unavailable)
		case !v.catchUp(&r.barrier):
			return false
		case node.Replica.Voters.Votes(v.self, node.Disk, node.Replica.Slot):
			r.done(nil)
		default:
			v.enabled = false
			return false
		}
		return true
	})
	if len(v.held) > 0 && !v.isLearner(node) {
		for _, t := range v.held {
			v.timers.schedule(0, t)
		}
		v.held = nil
	}
}
