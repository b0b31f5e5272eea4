package router

import (
	"time"

	"multipaxos/impl/internal/member/admission"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
)

// A client's command waits at its member until the window lets it out; see package admission. Only
// then does it get a request ID, so however long it waits, it does not hold back the session's Low.
//
// Invariants:
//   - A pending command of a client is in waiting if its AdmittedAt is zero, and otherwise in calls.
//   - A command that is canceled after it has left stays in calls, without its input, until it has
//     its response or would be sent again. Otherwise impatient callers could fill all later queues.

// Submit accepts the command of a local client.
func (r *Router) Submit(c *call.Call) {
	if !r.local().Fits(c.Size(), r.env.Limits.Queue) {
		r.responses.Add(c, call.Response{Err: base.ErrBusy})
		return
	}

	r.beginWait()
	c.Pending = true
	r.waiting.ObserveArrival(c)
	if r.unadmitted.Calls == 0 && r.window.IsOpen() || r.window.FitsBeside(c) {
		r.admit(c)
	} else {
		r.unadmitted.Add(c.Size())
		r.waiting.Push(c)
	}
}

// AdmitWaiting queues as many of the waiting commands as the window and the links allow, and puts
// the queue in order.
func (r *Router) AdmitWaiting() {
	r.sendUnsent()
	for r.unadmitted.Calls > 0 && r.window.IsOpen() {
		c := r.waiting.Pop()
		r.unadmitted.Remove(c.Size())
		r.countHold(c.ArrivedAt)
		r.admit(c)
	}

	r.window.ObserveBacklog(r.unadmitted.Calls > 0)
	if r.unadmitted.Calls > 0 {
		r.peers.KeepProbing() // the window may be full because the path has grown
	}
	r.review()
}

// countHold takes the end of a command's wait. A short one was only for the next batch.
func (r *Router) countHold(since time.Time) {
	if waited := r.env.Since(since); waited > admission.ReviewInterval {
		r.holds++
		r.heldFor += waited
	}
}

func (r *Router) admit(c *call.Call) {
	r.window.Take(c)
	r.add(c)
	r.admitted(c)
	if r.leads() {
		r.reportShortDeadline(c)
	}
}

// Window returns the window, which needs to know the path and the commands that are applied.
func (r *Router) Window() *admission.Window { return r.window }

// Cancel forgets a command whose client has given up. Its input is released at once.
func (r *Router) Cancel(c *call.Call) {
	switch {
	case !c.Pending:
		return
	case c.AdmittedAt.IsZero():
		c.Pending = false
		r.countHold(c.ArrivedAt)
		r.unadmitted.Remove(c.Size())
	case c.ForwardedAt.IsZero():
		r.countHold(c.AdmittedAt)
		r.remove(c)
		r.sweepQueues()
	default:
		r.calls.DropInput(c)
		r.abandoned++
		if r.forwards() {
			r.outbox.SendBulk(r.route.hop, peermsg.Cancel{ID: c.ID})
		}
	}
	r.scheduler.ObserveCancel(c)
	c.Command.Input = ""
	r.cancellations++
	r.waiting.Cancel(c)
}
