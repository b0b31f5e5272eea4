package member

import (
	"slices"
	"strconv"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// router takes commands to the leader, and their results back to the clients. It also maintains
// the member's own session, which Invoke uses.
//
// Invariants:
//   - A local command stays in calls until it is completed, canceled or failed. queued and held may
//     still list it afterwards, so it is checked again before it is sent.
//   - A command keeps the session and sequence number with which it was first sent. It may be
//     decided any number of times, and only these let the state machine recognize a retry.
//   - The Low of a command in the member's session is not above any pending command, which it would
//     withdraw.
//   - Only the member that a client has called retries its command. A leader may drop a forwarded
//     one at any time.
//   - forwarded and forwardedIDs describe exactly the forwarded commands in queued.
type router struct {
	*nodeContext
	outbox    *outbox
	responses *responseQueue

	calls        callTable
	leader       paxos.Address        // where commands go; 0 if unknown
	queued       []*call              // commands to be proposed or forwarded
	held         []*call              // waiting for the member's session
	forwarded    usage                // commands of followers in queued
	forwardedIDs map[forwardedID]bool // the IDs of those commands, to drop retransmissions
	canceled     int                  // cancellations since queued and held were last swept
	retryAt      time.Time            // when to look for overdue commands

	session      uint64 // 0 while the member has none
	openSession  *call  // the command that opens one, while it is pending
	sessionTaken bool   // a client has used the session, which session protocol 1 cannot prevent
}

type forwardedID struct {
	from paxos.Address
	id   uint64
}

func newRouter(ctx *nodeContext, o *outbox, responses *responseQueue, firstID uint64) *router {
	return &router{nodeContext: ctx, outbox: o, responses: responses, calls: callTable{lowestID: firstID},
		forwardedIDs: map[forwardedID]bool{}}
}

// submit accepts a local command or a forwarded one. A command is never forwarded twice.
func (r *router) submit(c *call) {
	switch {
	case c.from != 0:
		key := forwardedID{c.from, c.id}
		if r.leader == r.self && r.forwarded.fits(c) && !r.forwardedIDs[key] { // otherwise the follower retries
			r.forwarded.add(c)
			r.forwardedIDs[key] = true
			r.queued = append(r.queued, c)
		}
	case !r.calls.hasRoomFor(c):
		r.responses.add(c, response{err: ErrBusy})
	default:
		r.calls.add(c)
		r.enqueue(c)
	}
}

// submitInternal proposes a command of the member itself, unless the same one is still pending.
func (r *router) submitInternal(command batch.Command) {
	duplicate := func(c *call) bool { return c != nil && c.internal && c.command == command }
	if !slices.ContainsFunc(r.calls.window, duplicate) {
		r.submit(&call{command: command, internal: true})
	}
}

// cancel forgets a command whose client has given up. Its input is released at once, and its entry
// in the queues by a sweep whose cost is amortized over the cancellations.
func (r *router) cancel(c *call) {
	if !r.calls.remove(c) {
		return
	}
	c.command.Input = ""
	if r.canceled++; 2*r.canceled > len(r.queued)+len(r.held) {
		r.queued, r.held = slices.DeleteFunc(r.queued, r.isObsolete), slices.DeleteFunc(r.held, r.isObsolete)
		r.canceled = 0
	}
}

// isObsolete reports whether a queued command has been canceled or completed.
func (r *router) isObsolete(c *call) bool { return c.from == 0 && !r.calls.contains(c) }

func (r *router) isPending(c *call) bool { return r.calls.contains(c) }
func (r *router) pendingCalls() int      { return r.calls.pending.calls }
func (r *router) currentSession() uint64 { return r.session }
func (r *router) hasQueued() bool        { return len(r.queued) > 0 }

func (r *router) enqueue(c *call) {
	// Without a session, the state machine would take the command for a request to open one.
	if c.memberSession && c.command.Session == 0 && r.session == 0 {
		r.held = append(r.held, c)
	} else {
		r.queued = append(r.queued, c)
	}
}

// redirect queues all pending commands again, for the given leader. An earlier leader may already
// have had some of them applied; sessions filter the duplicates.
func (r *router) redirect(leader paxos.Address) {
	r.leader = leader
	r.outbox.forgetInFlight(leader) // it may have received them before it led
	clear(r.queued)
	clear(r.held)
	r.queued, r.held, r.forwarded = r.queued[:0], r.held[:0], usage{}
	clear(r.forwardedIDs)
	for _, c := range r.calls.window {
		if c != nil {
			r.enqueue(c)
		}
	}
}

// requeue queues the local commands of a batch again. A follower repeats forwarded ones itself.
func (r *router) requeue(calls []*call) {
	for _, c := range calls {
		if c.from == 0 && r.calls.contains(c) {
			r.enqueue(c)
		}
	}
}

// forwardQueued sends the queued commands to the leader.
func (r *router) forwardQueued() {
	for _, c := range r.queued {
		if c.from == 0 && r.calls.contains(c) {
			r.assignSequence(c)
			c.forwardedAt = r.now
			r.outbox.sendPart(r.leader, func(frame []byte) []byte { return appendCommand(frame, c) })
		}
	}
	clear(r.queued)
	r.queued, r.forwarded = r.queued[:0], usage{}
	clear(r.forwardedIDs)
}

// nextBatch returns how many of the queued commands form a batch that ends at limit bytes, and
// whether they fill it.
func (r *router) nextBatch(limit int) (n int, full bool) {
	const minOverhead = 2 // bytes of a command in a batch, besides its input
	for size := 0; n < len(r.queued) && !full; n++ {
		input := r.queued[n].command.Input
		size += minOverhead + len(input)
		// A large command that makes up most of its batch needs no copy of its own when it is
		// applied.
		full = size >= limit || len(input) >= largeMessage
	}
	return n, full
}

// takeBatch moves the commands of the next batch to the empty slice calls.
func (r *router) takeBatch(calls []*call, limit int) []*call {
	n, _ := r.nextBatch(limit)
	for _, c := range r.queued[:n] {
		if c.from != 0 {
			r.forwarded.remove(c)
			delete(r.forwardedIDs, forwardedID{c.from, c.id})
		}
		if !r.isObsolete(c) {
			r.assignSequence(c)
			calls = append(calls, c)
		}
	}
	r.queued = dropFirst(r.queued, n)
	return calls
}

// dropFirst removes the first n calls, in time proportional to n.
func dropFirst(calls []*call, n int) []*call {
	if n < len(calls)-n {
		clear(calls[:n])
		return calls[n:]
	}
	return slices.Delete(calls, 0, n) // keeps the capacity
}

// requeueOverdue queues the forwarded commands that have had no response in time, and reports
// whether there were any. A frame may have been lost, or the leader may have restarted. applyTime
// is how long a batch takes to apply here, and presumably at the leader.
func (r *router) requeueOverdue(members int, applyTime time.Duration) (found bool) {
	timeout := r.scaled(paxos.InvokeRetransmit)
	if r.leader == r.self || r.now.Before(r.retryAt) {
		return false
	}
	r.retryAt = r.now.Add(timeout / 4)
	// Allow for all that may precede a response: these commands on their way to the leader and from
	// there to the followers, and as much from each other member.
	size := 0
	for _, c := range r.calls.window {
		if c != nil && !c.forwardedAt.IsZero() && len(c.command.Input) > smallMessage {
			size += 3 * members * len(c.command.Input)
		}
	}
	timeout += r.outbox.transitTime(size) + 3*applyTime
	for _, c := range r.calls.window {
		if c != nil && !c.forwardedAt.IsZero() && r.now.Sub(c.forwardedAt) > timeout {
			// With its time cleared, the command is not queued again while it waits to be sent.
			c.forwardedAt, found = time.Time{}, true
			r.enqueue(c)
		}
	}
	return found
}

// assignSequence places a command in the member's session, if it uses that session.
func (r *router) assignSequence(c *call) {
	if !c.memberSession {
		return
	}
	// A retry stays in its session even if that has expired. In the new one, it could be executed a
	// second time.
	if c.command.Session == 0 {
		c.command.Session, c.command.Seq = r.session, c.id
	}
	c.command.Low = r.calls.lowestID
}

// handleResponse takes the leader's response to a forwarded command.
func (r *router) handleResponse(e commandResponse) {
	if c := r.calls.get(e.id); c != nil {
		r.complete(c, e.answer)
	}
}

// complete sends a command's result to its client, or to the follower that forwarded it.
func (r *router) complete(c *call, a batch.Answer) {
	switch {
	case c.from != 0:
		r.outbox.sendPart(c.from, func(frame []byte) []byte { return appendResponse(frame, c.id, a) })
	case !r.calls.remove(c): // already completed or canceled
	case c == r.openSession:
		r.openSession = nil
		r.session, _ = strconv.ParseUint(a.Output, 10, 64)
		r.queued = append(r.queued, r.held...)
		clear(r.held)
		r.held = r.held[:0]
	default:
		if a.Status == batch.Withdrawn && c.memberSession && c.command.Session == r.session {
			// The member never withdraws a pending command, so somebody else has raised the
			// session's Low. Later commands could be withdrawn as well.
			r.sessionTaken = true
		}
		r.responses.add(c, response{answer: a})
	}
}

// ensureSession opens a session if the member has none, or if its session has expired. Commands
// without a sequence number wait for the new session; otherwise each would open one itself.
func (r *router) ensureSession(expired func(session uint64) bool) {
	if r.sessionTaken || r.session != 0 && expired(r.session) {
		r.session, r.sessionTaken = 0, false
		queued := r.queued
		r.queued = r.queued[:0]
		for _, c := range queued {
			r.enqueue(c)
		}
		clear(queued[len(r.queued):])
	}
	if r.session == 0 && r.openSession == nil {
		r.openSession = &call{command: batch.OpenMemberSession(), internal: true}
		// This ignores the limit of calls, which the commands that wait for the session may have
		// reached.
		r.calls.add(r.openSession)
		r.enqueue(r.openSession)
	}
}

// failAll fails all pending commands. They may still be applied.
func (r *router) failAll(cause error) {
	r.openSession = nil
	for _, c := range slices.Clone(r.calls.window) {
		if c != nil && r.calls.remove(c) {
			r.responses.sendNow(c, response{err: outcomeUnknown(cause)})
		}
	}
}
