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
	r := &promotionRequest{}
	return request(ctx, m, r, &r.done, m.core.promoter.add, m.core.promoter.cancel, ErrUnknown)
}

// promoter decides when a node without a vote asks for one. Quorums count a new voter at once, so
// the cluster may have to wait for as long as it lags. The node therefore passes one read barrier
// after another, and asks when one has taken no longer than a leader timeout. Meanwhile the leader
// sends it a copy of each decision and heartbeat.
//
// On a slow link, or in an overloaded cluster, no barrier is that fast. So the limit grows with
// each barrier that is hardly faster than the one before, which shows that waiting gains nothing.
// It reaches a steady lag within five barriers, but not one that keeps growing fast.
//
// Invariants:
//   - Only the promoter clears Node.DeferVote, and only right after a barrier. The node thus knows
//     the current members.
//   - A node whose ID is a member wants its vote whatever its options say: the quorums count it.
type promoter struct {
	*nodeContext
	catchUp func(*readBarrier) bool
	learner bool // Options.Learner
	requestList[promotionRequest]

	barrier   readBarrier
	startedAt time.Time     // of the barrier; zero if there is none
	lag       time.Duration // how long the last one took
	slack     time.Duration // what the limit has grown by
}

// A promotionRequest asks that this node get a vote.
type promotionRequest struct {
	barrier readBarrier
	done    func(err error)
}

// isLearner reports whether the node is out of the membership by choice.
func (p *promoter) isLearner(node *paxos.Node) bool {
	if !p.learner || !node.DeferVote || node.Acceptor != nil {
		return false
	}
	r := node.Replica
	return r == nil || !r.Voters.MembersFrom(r.Slot).Has(p.self)
}

// shouldAsk reports whether the time has come to clear Node.DeferVote.
func (p *promoter) shouldAsk(node *paxos.Node) bool {
	waits := node.DeferVote && node.Stage() == paxos.StageLearner
	if !waits || p.isLearner(node) && len(p.requests) == 0 {
		p.startedAt = time.Time{}
		return false
	}

	if p.startedAt.IsZero() {
		p.barrier, p.startedAt = readBarrier{}, p.now
	}
	if !p.catchUp(&p.barrier) {
		return false
	}

	lag, timeout := p.now.Sub(p.startedAt), p.scaled(paxos.LeaderTimeout)
	if p.lag != 0 && lag > p.lag-timeout {
		p.slack += max(timeout, p.lag/4)
	}
	p.lag, p.startedAt = lag, time.Time{}
	return lag <= timeout+p.slack
}

// completeRequests ends the calls of Promote that have succeeded, or cannot. unavailable is why the
// member serves no requests, or nil.
func (p *promoter) completeRequests(node *paxos.Node, unavailable error) {
	p.requests = slices.DeleteFunc(p.requests, func(r *promotionRequest) bool {
		switch {
		case unavailable != nil && r.barrier.passed:
			r.done(outcomeUnknown(unavailable))
		case unavailable != nil:
			r.done(unavailable)
		case p.catchUp(&r.barrier) && node.Replica.Voters.Votes(p.self, node.Disk, node.Replica.Slot):
			r.done(nil)
		default:
			return false
		}
		return true
	})
}

// ignores reports whether a learner drops a message. It has no Leader role to pass a proposal on.
// If it responded with decisions, the sender would take them for progress, and stay with it.
func (p *promoter) ignores(node *paxos.Node, message paxos.Message) bool {
	propose, ok := message.(paxos.Propose)
	return ok && propose.Proposal != paxos.NoopProposal && p.isLearner(node)
}
