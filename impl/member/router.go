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
//   - A command joins the member's session only within maxCalls of the oldest pending one, because
//     the session rejects a sequence number that is too far above its Low.
type router struct {
	*nodeContext
	outbox    *outbox
	peers     *peerMonitor
	responses *responseQueue

	calls    callTable // the commands that this member retries
	nextID   uint64
	leader   paxos.Address // where commands go; 0 if unknown
	queued   []*call       // commands to be proposed or forwarded
	held     []*call       // commands that cannot join the member's session yet
	canceled int           // cancellations since queued and held were last swept

	// See forwarding.go.
	forwarded   [paxos.MaxAddress + 1]callTable // the commands of each peer, under its IDs
	relayed     usage                           // those of them that are also in calls
	watchedAt   time.Time                       // when overdue commands were last looked for
	listedAt    time.Time                       // when the leader last said which commands it holds
	lostAt      time.Time                       // when it last held none
	failures    uint                            // see suspectsLeader; since the last response
	markedAt    time.Time                       // when it was last sent a marker
	respondedAt time.Time                       // when it last responded to one, or was reported as stalled

	session      uint64 // 0 while the member has none
	openSession  *call  // the command that opens one, while it is pending
	sessionTaken bool   // a client has used the session, which session protocol 1 cannot prevent
}

// submit accepts the command of a local client.
func (r *router) submit(c *call) {
	if r.local().fits(c, r.limits.queue) {
		r.add(c)
	} else {
		r.responses.add(c, response{err: ErrBusy})
	}
}

// local returns the pending commands without those of peers, which must not use up the clients'
// limit.
func (r *router) local() usage {
	return usage{r.calls.pending.calls - r.relayed.calls, r.calls.pending.bytes - r.relayed.bytes}
}

// add gives a command the next request ID, and queues it.
func (r *router) add(c *call) {
	c.id = r.nextID
	r.nextID++
	r.calls.add(c)
	r.enqueue(c)
}

// submitInternal proposes a command of the member itself, unless the same one is still pending.
// These are small and have a higher limit, so that clients cannot crowd them out.
func (r *router) submitInternal(command batch.Command) {
	duplicate := func(c *call) bool { return c.internal && c.relays == nil && c.command == command }
	if r.pendingCalls() < 2*r.limits.queue.calls && !slices.ContainsFunc(r.calls.all(), duplicate) {
		r.add(&call{command: command, internal: true})
	}
}

// cancel forgets a command whose client has given up. Its input is released at once, and its entry
// in the queues by a sweep whose cost is amortized over the cancellations.
func (r *router) cancel(c *call) {
	if !r.calls.remove(c) {
		return
	}
	c.command.Input = ""

	r.canceled++
	if 2*r.canceled > len(r.queued)+len(r.held) {
		r.queued = slices.DeleteFunc(r.queued, r.isObsolete)
		r.held = slices.DeleteFunc(r.held, r.isObsolete)
		r.canceled = 0
	}
}

// isObsolete reports whether a queued command has been canceled or completed.
func (r *router) isObsolete(c *call) bool { return !c.pending }

func (r *router) pendingCalls() int { return r.local().calls }
func (r *router) hasQueued() bool   { return len(r.queued) > 0 }

func (r *router) enqueue(c *call) {
	c.forwardedAt = time.Time{} // so that it is not queued again while it waits
	switch {
	case r.isObsolete(c):
	case r.awaitsSession(c):
		r.held = append(r.held, c)
	default:
		r.queued = append(r.queued, c)
	}
}

// awaitsSession reports whether a pending command needs the member's session, but cannot join it.
func (r *router) awaitsSession(c *call) bool {
	if !c.memberSession || c.command.Session != 0 {
		return false
	}
	// Without a session, the state machine would take the command for a request to open one.
	return r.session == 0 || c.id-r.calls.lowestID() >= uint64(r.limits.queue.calls)
}

// redirect queues all pending commands again, for the given leader. An earlier leader may already
// have had some of them applied; sessions filter the duplicates. The commands of peers are dropped:
// each peer finds the leader itself.
func (r *router) redirect(leader paxos.Address) {
	r.leader = leader
	r.outbox.forgetInFlight(leader) // it may have received them before it led
	r.queued, r.held = nil, nil
	r.relayed = usage{}
	for peer := range r.forwarded {
		for _, c := range r.forwarded[peer].all() {
			r.forwarded[peer].remove(c)
		}
	}

	for _, c := range r.calls.all() {
		if c.relays != nil {
			r.calls.remove(c)
		}
		r.enqueue(c)
	}
}

// requeue queues those of calls again that are still pending.
func (r *router) requeue(calls []*call) {
	for _, c := range calls {
		r.enqueue(c)
	}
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
	c.command.Low = r.calls.lowestID()
}

// complete sends a command's result to its client, or to the follower that forwarded it.
func (r *router) complete(c *call, a batch.Answer) {
	switch {
	case c.from != 0:
		r.forwarded[c.from].remove(c)
		r.outbox.sendPart(c.from, func(frame []byte) []byte { return appendResponse(frame, c.id, a) })
	case !r.calls.remove(c): // already completed or canceled
	case c.relays != nil:
		r.relayed.remove(c)
		r.complete(c.relays, a)
	case c == r.openSession:
		r.openSession = nil
		r.session, _ = strconv.ParseUint(a.Output, 10, 64)
		held := r.held
		r.held = nil
		r.requeue(held)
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
		r.queued = nil
		r.requeue(queued)
	}
	if r.session == 0 && r.openSession == nil {
		r.openSession = &call{command: batch.OpenMemberSession(), internal: true}
		r.add(r.openSession)
	}

	// Commands that were too far ahead follow as the older ones complete.
	for len(r.held) > 0 && (r.isObsolete(r.held[0]) || !r.awaitsSession(r.held[0])) {
		r.enqueue(r.held[0])
		r.held = dropFirst(r.held, 1)
	}
}

// failAll fails all pending commands. They may still be applied.
func (r *router) failAll(cause error) {
	r.openSession = nil
	for _, c := range r.calls.all() {
		r.calls.remove(c)
		r.responses.sendNow(c, response{err: outcomeUnknown(cause)})
	}
	r.redirect(r.leader) // drops the commands of peers
}
