package router

import (
	"slices"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/admission"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
)

// ownCommands are the commands that this member repeats until they have a response: those of its
// clients, its internal ones, and those that it relays for peers.
//
// A session lets the state machine recognize a repeated command by its sequence number. The
// commands of Member.Invoke share one session, the member's, and their request IDs are their
// sequence numbers. Each command also carries a Low, which withdraws the session's commands below
// that number: they are never executed afterwards.
//
// Invariants:
//   - A Waiting command is in waiting. A Queued or Sent one is in calls.
//   - A command keeps the session and sequence number with which it was first sent. It may be
//     decided any number of times, and only these let the state machine recognize a retry.
//   - The Low of a command in the member's session is not above any pending command, which it would
//     withdraw.
//   - A command joins the member's session only within Limits.Queue of the oldest pending one,
//     because the session rejects a sequence number that is too far above its Low.
type ownCommands struct {
	env       *base.Env
	responses *call.ResponseQueue

	waiting    *admission.Queue  // the clients' commands for which the window has no room yet
	unadmitted base.Usage        // the commands in waiting
	window     *admission.Window // limits the bytes of the clients' commands in calls

	calls     call.Table
	nextID    uint64
	relayed   base.Usage // the commands in calls that pass on those of peers
	abandoned int        // the canceled commands in calls

	session      uint64       // 0 while the member has none
	openSession  *call.Call   // the command that opens a session, while it is pending
	sessionTaken bool         // a client has used the session, which session protocol 1 cannot prevent
	held         []*call.Call // Queued commands that cannot join the session yet

	completed, cancellations uint64
	completedAt              time.Time
	unservedSince            time.Time // since when local commands have been pending, and none was completed
}

// local returns the commands for which this member or its clients wait. Those of peers must not use
// up the clients' limit.
func (o *ownCommands) local() base.Usage {
	all := o.calls.Usage()
	return base.Usage{
		Calls: o.unadmitted.Calls + all.Calls - o.relayed.Calls - o.abandoned,
		Bytes: o.unadmitted.Bytes + all.Bytes - o.relayed.Bytes,
	}
}

// beginWait starts the clock of unservedSince. It must be called before a local command is added.
func (o *ownCommands) beginWait() {
	if o.local().Calls == 0 {
		o.unservedSince = o.env.Now
	}
}

// add gives a command the next request ID.
func (o *ownCommands) add(c *call.Call) {
	c.ID = o.nextID
	o.nextID++
	o.calls.Add(c)
	if c.Relays != nil {
		o.relayed.Add(c.Size())
	}
}

// remove takes a command out of calls, and reports whether it was there.
func (o *ownCommands) remove(c *call.Call) bool {
	if !o.calls.Remove(c) {
		return false
	}
	if c.Credit > 0 {
		o.window.Release(c)
	}
	if c.Relays != nil {
		o.relayed.Remove(c.Size())
	}
	if c.Abandoned {
		o.abandoned--
	}
	return true
}

// sent returns the commands that await the next hop's response, oldest first.
func (o *ownCommands) sent() []*call.Call {
	return slices.DeleteFunc(o.calls.All(), func(c *call.Call) bool { return c.Stage != call.Sent })
}

// awaitsSession reports whether a pending command needs the member's session, but cannot join it.
func (o *ownCommands) awaitsSession(c *call.Call) bool {
	if !c.MemberSession || c.Command.Session != 0 {
		return false
	}
	// Without a session, the state machine would take the command for a request to open one.
	return o.session == 0 || c.ID-o.calls.LowestID() >= uint64(o.env.Limits.Queue.Calls)
}

// assignSequence places a command in the member's session, if it uses that session.
func (o *ownCommands) assignSequence(c *call.Call) {
	if !c.MemberSession {
		return
	}
	// A retry stays in its session even if that has expired. In the new one, it could be executed a
	// second time.
	if c.Command.Session == 0 {
		c.Command.Session, c.Command.Seq = o.session, c.ID
	}
	c.Command.Low = o.calls.LowestID()
}

// countCompleted takes a local command that has its result.
func (o *ownCommands) countCompleted(c *call.Call) {
	o.completed++
	o.completedAt = o.env.Now
	// A follower whose responses all come too late serves nobody, and must not seem ready.
	servedAt := o.env.Now
	if c.Abandoned {
		servedAt = c.ForwardedAt
	}
	o.unservedSince = base.Latest(o.unservedSince, servedAt)
}

// respond passes a result to its client. onLink is how many of its bytes have crossed a link.
func (o *ownCommands) respond(c *call.Call, a batch.Answer, onLink int) {
	o.window.ObserveResponse(c, onLink)
	o.waiting.ObserveResponse(c)

	if a.Status == batch.Withdrawn && c.MemberSession && c.Command.Session == o.session {
		// The member never withdraws a pending command, so somebody else has raised the session's
		// Low. Later commands could be withdrawn as well.
		o.sessionTaken = true
	}
	if !c.Abandoned {
		o.responses.Add(c, call.Response{Answer: a, IsShared: c.SharesOutput})
	}
}

func (o *ownCommands) failAll(cause error) {
	failed := call.Response{Err: base.OutcomeUnknown(cause)}
	o.openSession = nil
	for _, c := range o.calls.All() {
		o.remove(c)
		if !c.Abandoned {
			o.responses.SendNow(c, failed)
		}
	}

	o.unadmitted = base.Usage{}
	for _, c := range o.waiting.Drain() {
		c.Stage = call.Ended
		o.responses.SendNow(c, failed)
	}
}
