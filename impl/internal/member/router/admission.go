package router

import (
	"time"

	"multipaxos/impl/internal/member/admission"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
)

// This file is where a client's command enters the router. The command waits at its member until
// the window, a limit on the member's unanswered bytes, lets it out; see package admission. Only
// then does it get a request ID. So however long it waits, it does not hold back the session's Low,
// the sequence number below which all commands are finished.
//
// A command that is canceled after it was sent stays in the window, without its input, until it has
// its response or would be sent again. Otherwise impatient callers could fill all later queues.

// Submit accepts the command of a local client.
func (r *Router) Submit(c *call.Call) {
	if !r.own.local().Fits(c.Size(), r.env.Limits.Queue) {
		r.own.responses.Add(c, call.Response{Err: base.ErrBusy})
		return
	}

	r.own.beginWait()
	r.own.waiting.ObserveArrival(c)
	// A command does not overtake those that wait, unless it is tiny beside them.
	if r.own.unadmitted.Calls == 0 && r.own.window.IsOpen() || r.own.window.FitsBeside(c) {
		r.admit(c)
	} else {
		r.own.unadmitted.Add(c.Size())
		r.own.waiting.Push(c)
	}
}

// AdmitWaiting queues as many of the waiting commands as the window and the links allow, and puts
// the queue in order.
func (r *Router) AdmitWaiting() {
	for _, peer := range r.peers.congested.List() {
		if postponed := r.peers.sendUnsent(peer); len(postponed) > 0 {
			r.Requeue(postponed)
		}
	}
	for r.own.unadmitted.Calls > 0 && r.own.window.IsOpen() {
		c := r.own.waiting.Pop()
		r.own.unadmitted.Remove(c.Size())
		r.countHold(c.ArrivedAt)
		r.admit(c)
	}

	r.own.window.ObserveBacklog(r.own.unadmitted.Calls > 0)
	if r.own.unadmitted.Calls > 0 {
		r.monitor.KeepProbing() // the window may be full because the path has grown
	}
	r.review()
}

// countHold adds a command's wait to the statistics. A short wait was only for the next batch, and
// does not count.
func (r *Router) countHold(since time.Time) {
	if waited := r.env.Since(since); waited > admission.ReviewInterval {
		r.holds++
		r.heldFor += waited
	}
}

// admit lets a command out: it counts towards the window, gets its request ID, and joins the queue.
func (r *Router) admit(c *call.Call) {
	r.own.window.Take(c)
	r.add(c)
	r.admitted(c)
	if r.route.leads() {
		r.reportShortDeadline(c)
	}
}

// Window returns the window, which needs to know the path and the commands that are applied.
func (r *Router) Window() *admission.Window { return r.own.window }

// Cancel forgets a command whose client has given up. Its input is released at once.
func (r *Router) Cancel(c *call.Call) {
	switch c.Stage {
	case call.New, call.Ended:
		return
	case call.Waiting:
		r.countHold(c.ArrivedAt)
		r.own.unadmitted.Remove(c.Size())
	case call.Queued:
		r.countHold(c.AdmittedAt)
		r.own.remove(c)
		r.sweepQueues()
	case call.Sent:
		r.own.calls.DropInput(c)
		r.own.abandoned++
		if r.route.forwards() {
			r.outbox.SendBulk(r.route.hop, peermsg.Cancel{ID: c.ID})
		}
	}
	r.scheduler.ObserveCancel(c)
	c.Command.Input = ""
	r.own.cancellations++
	r.own.waiting.Cancel(c)
}
