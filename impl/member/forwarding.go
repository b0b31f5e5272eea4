package member

import (
	"math/bits"
	"slices"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// A command has one route: a follower forwards it to the leader, which proposes it and responds. A
// follower that cannot reach the leader turns to another member, which relays the command.
//
// Invariants:
//   - A member holds for each peer as many commands as that peer may have pending. This credit
//     cannot be exceeded unless calls were canceled, so overload shows as ErrBusy at the caller's
//     own member.
//   - A member never loses a command in silence: its response to a bulk ping lists all that it
//     holds for the peer. A command that was refused, or dropped at a change of leader, is missing
//     there, like one whose frame or response was lost.
//   - A command is repeated only to a new leader, or if it is missing from such a list.
//
// An earlier release sends no list, nor does any on a Network without versions. The follower then
// sends a marker behind its commands: a command without effect, whose ID is the number of a ping.
// Leaders respond in order, so the response to a marker stands for an empty list.

// markerID is set in the request ID of a marker, and in no other.
const markerID = urgentPing

// idRanges is a set of request IDs, as the ascending bounds of half-open ranges.
type idRanges []uint64

// with adds an ID above all others.
func (s idRanges) with(id uint64) idRanges {
	if last := len(s) - 1; last > 0 && s[last] == id {
		s[last]++
		return s
	}
	return append(s, id, id+1)
}

func (s idRanges) has(id uint64) bool {
	boundsUpToID, _ := slices.BinarySearch(s, id+1)
	return boundsUpToID%2 == 1
}

// accept takes a command that a peer has forwarded. confirmed is the member that has recently shown
// that it leads, or 0.
func (r *router) accept(c *call, confirmed paxos.Address) {
	table := &r.forwarded[c.from]
	if table.get(c.id) != nil || !table.pending.fits(c, r.limits.queue) {
		return
	}

	// Members that only guess who leads could pass a command around in a circle.
	knowsLeader := confirmed != 0 && confirmed == r.leader && confirmed != c.from
	switch {
	case r.leader == r.self:
		table.add(c)
		r.enqueue(c)
	case knowsLeader && r.calls.pending.fits(c, r.limits.queue):
		table.add(c)
		r.relayed.add(c)
		r.add(&call{command: c.command, internal: true, relays: c})
	}
}

func (r *router) holdsForwarded(peer paxos.Address) bool { return r.forwarded[peer].pending.calls > 0 }

// heldFor returns the commands of a peer to which this member is going to respond.
func (r *router) heldFor(peer paxos.Address) (held idRanges) {
	for _, c := range r.forwarded[peer].all() {
		held = held.with(c.id)
	}
	return held
}

// forwardQueued sends the queued commands to the leader.
func (r *router) forwardQueued() {
	for _, c := range r.queued {
		if !r.isObsolete(c) {
			r.assignSequence(c)
			c.forwardedAt = r.now
			r.outbox.sendPart(r.leader, func(frame []byte) []byte { return appendCommand(frame, c) })
		}
	}
	r.queued = dropFirst(r.queued, len(r.queued))
}

// handleResponse takes the leader's response to a forwarded command.
func (r *router) handleResponse(e commandResponse) {
	if c := r.calls.get(e.id); c != nil {
		r.respondedAt, r.failures = r.now, 0
		r.complete(c, e.answer)
	} else if sentAt, ok := r.peers.pings.sentAt(e.id); ok && e.id&markerID != 0 && r.listedAt.Before(sentAt) {
		r.repeatExcept(nil, sentAt.Add(-r.scaled(paxos.FollowInterval)))
	}
}

// watchForwarded asks the leader about the commands that are overdue. It reports whether the leader
// has responded to none for so long that it may be stalled. applyTime is how long a batch takes to
// apply here, and presumably at the leader.
func (r *router) watchForwarded(applyTime time.Duration) (stalled bool) {
	timeout := r.scaled(paxos.InvokeRetransmit)
	if r.now.Sub(r.watchedAt) < timeout/4 {
		return false
	}
	r.watchedAt = r.now

	oldest := r.now
	for _, c := range r.calls.all() {
		if !c.forwardedAt.IsZero() {
			oldest = earliest(oldest, c.forwardedAt)
		}
	}
	if r.now.Sub(oldest) <= timeout {
		return false
	}
	r.peers.keepProbing()
	r.peers.pings.pingBulk(r.leader)

	timeout += 3 * applyTime
	unlisted := r.now.Sub(latest(oldest, r.listedAt)) > 2*timeout
	if unlisted && r.now.Sub(r.markedAt) > timeout {
		r.markedAt = r.now
		marker := &call{id: markerID | r.peers.pings.number(), command: batch.Mark("marker")}
		r.outbox.sendBulkPart(r.leader, appendCommand(nil, marker))
	}

	if r.now.Sub(latest(oldest, r.respondedAt)) <= timeout {
		return false
	}
	r.respondedAt = r.now // one report for each timeout
	return true
}

// suspectsLeader is called at each stall of a leader that still decides this node's batches, and
// which the protocol therefore keeps. It reports whether to ask for another leader, because this one
// keeps losing commands, responses or pings. The fault may be this node's, so the reports back off.
func (r *router) suspectsLeader() bool {
	const minFailures = 8
	leader, recent := &r.peers.peers[r.leader], r.peers.recent()
	hasLost := r.lostAt.After(recent) || leader.aliveAt.Before(recent)
	// Without pings there is no such evidence, but small commands are not held up by the link.
	mustHaveLost := !leader.detailed && r.calls.pending.bytes <= largeMessage
	if !hasLost && !mustHaveLost {
		return false // it may merely be slow
	}
	r.failures++
	return r.failures >= minFailures && bits.OnesCount(r.failures) == 1
}

// repeatLost takes the list of commands that a peer held when it received a bulk ping.
func (r *router) repeatLost(from paxos.Address, pingedAt time.Time, held idRanges) {
	if from == r.leader {
		r.listedAt = r.now
		if len(held) == 0 {
			r.lostAt = r.now
		}
		// Small commands use the other connection, so the ping may have overtaken them. A probe
		// shows how far that connection has drained.
		drained := earliest(pingedAt.Add(-r.scaled(paxos.FollowInterval)), r.peers.peers[from].aliveAt)
		r.repeatExcept(held, drained)
	}
}

// repeatExcept queues the commands again that were forwarded before a time, and are not in held.
func (r *router) repeatExcept(held idRanges, before time.Time) {
	for _, c := range r.calls.all() {
		due := !c.forwardedAt.IsZero() && c.forwardedAt.Before(before)
		if due && !held.has(c.id) {
			r.enqueue(c)
		}
	}
}
