package leadership

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// A pause holds back the leader's proposals while it transfers leadership to another member, the
// target. Acceptors make no promise to a candidate that lacks decisions, and under load every
// follower lacks some. So the leader stops proposing, waits until the slots in flight are applied
// (the drain), and then leaves the target time to take over.
//
// Invariants:
//   - The drain lasts only while slots are applied, and so while clients get responses.
//   - A pause ends at most two leader timeouts after its drain.
//   - After a pause has expired, its target gets no other for pauseBackoff.
type pause struct {
	env  *base.Env
	hold func(until time.Time) // tells the proposer to start no batch before that time

	request  *Request   // nil if proposals are not paused
	lastSlot paxos.Slot // the last slot in flight when the pause began
	draining bool
	grace    time.Duration // how long the target has after the drain
	until    time.Time

	slot       paxos.Slot // the Replica's first unapplied slot at the last update
	progressAt time.Time  // when the leader last applied a slot, or had none in flight

	retryAt [paxos.MaxAddress + 1]time.Time // when each target may get another pause
}

// pauseBackoff keeps the cost of a target that never takes over below a tenth of the time.
const pauseBackoff = 20 * paxos.LeaderTimeout

// canBegin reports whether a pause for target may begin. It may not if the Replica has turned away
// from its own Leader: update would end the pause at once, and the event loop would spin.
func (p *pause) canBegin(node *base.Node, target paxos.NodeID) bool {
	return p.request == nil && node.Replica.Leader == p.env.Self && !p.env.Now.Before(p.retryAt[target])
}

// begin pauses the proposals of a node that leads. If drains is false, its slots cannot be decided.
func (p *pause) begin(node *base.Node, r *Request, roundTrip time.Duration, drains bool) {
	// The target finds by a heartbeat that it has caught up. One round trip tells the leader, and
	// another brings the target's Prepare.
	timeout := p.env.Scaled(paxos.LeaderTimeout)
	p.grace = timeout + min(2*roundTrip, timeout)

	p.request = r
	p.lastSlot = node.Leader.Proposals.Last()
	p.draining = drains && !p.hasDrained(node)
	p.holdUntil(p.env.Now.Add(p.grace))
}

// update follows the node, and reports whether that has ended the drain or the pause.
func (p *pause) update(node *base.Node) (changed bool) {
	idle := node.Leader == nil || node.Leader.Proposals.Len() == 0
	if idle || node.Replica.Slot != p.slot {
		p.slot, p.progressAt = node.Replica.Slot, p.env.Now
	}

	switch {
	case p.request == nil:
		return false
	case node.Replica.Leader != p.env.Self:
		p.end()
	case p.draining:
		p.draining = !p.hasDrained(node)
		p.holdUntil(p.env.Now.Add(p.grace))
		return !p.draining
	case !p.env.Now.Before(p.until):
		p.retryAt[p.request.Target] = p.env.Now.Add(p.env.Scaled(pauseBackoff))
		p.end()
	}
	return p.request == nil
}

// hasDrained reports whether the slots in flight are applied. It is also true of a leader that is
// stuck, since that may be why it has to go.
func (p *pause) hasDrained(node *base.Node) bool {
	isStuck := p.env.Since(p.progressAt) >= p.env.Scaled(paxos.LeaderTimeout)
	return node.Replica.Slot > p.lastSlot || isStuck
}

func (p *pause) end() {
	p.request, p.draining = nil, false
	p.holdUntil(time.Time{})
}

func (p *pause) holdUntil(t time.Time) {
	p.until = t
	p.hold(t)
}
