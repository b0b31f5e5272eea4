package router

import (
	"slices"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/admission"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A surplus of commands waits in the leader's queue. If one of a member's commands waits for long,
// the member tells the leader when its caller will give up, and then that it has. A command that is
// served promptly causes neither message.
//
// Invariants:
//   - A deadline changes only the order of commands that are not proposed yet.
//   - The leader drops a command only if its caller has given up, and then responds with Withdrawn.
//     A copy of it may still be applied, so no caller ever sees that response.

const (
	// reportAfter is the part of its timeout after which a command's deadline is reported, and by
	// which that must change to be reported again.
	reportAfter = 8
	// distantDeadline takes back a presumed deadline that the caller has outlasted.
	distantDeadline = 24 * time.Hour
)

// review reports the deadlines of the commands that wait, and lets the leader act on them.
func (r *Router) review() {
	if r.env.Since(r.reviewedAt) < admission.ReviewInterval {
		return
	}
	r.reviewedAt = r.env.Now

	var waited time.Duration
	if r.calls.Usage().Calls > 0 {
		waited = r.env.Since(r.calls.Get(r.calls.LowestID()).AdmittedAt)
	}
	if waited >= admission.ReviewInterval && !r.env.NoLoadControl {
		r.reportDeadlines()
	}
	// The window must know whether the link is the cause. If no responses come, WatchForwarded pings.
	isServed := r.forwards() && r.env.Since(r.respondedAt) <= r.env.Scaled(paxos.InvokeRetransmit)+r.hopDistance()
	if isServed && r.window.MayBeLate(waited) && r.env.Since(r.listedAt) > r.env.Scaled(base.ProbeInterval) {
		r.outbox.PingBulk(r.route.hop)
	}
	if r.leads() {
		r.queued = slices.DeleteFunc(r.queued, r.isObsolete)
		r.scheduler.Reorder(r.queued)
	}
}

func (r *Router) reportDeadlines() {
	for _, c := range r.calls.All() {
		if c.Credit == 0 || c.Abandoned || !r.leads() && c.ForwardedAt.IsZero() {
			continue
		}
		timeout, ok := r.waiting.TimeoutOf(c)
		if !ok {
			timeout = distantDeadline
		}

		due, news := c.ArrivedAt.Add(timeout), r.env.Since(c.ArrivedAt)
		if !c.DueAt.IsZero() {
			news = due.Sub(c.DueAt).Abs()
		}
		if news < timeout/reportAfter {
			continue
		}
		c.DueAt = due
		if r.forwards() {
			remaining := max(due.Sub(r.env.Now)-max(r.hopDistance(), r.window.Links()), 0)
			r.outbox.SendBulk(r.route.hop, peermsg.Deadline{ID: c.ID, Remaining: remaining})
		}
	}
}

// HandleDeadline takes the deadline of a command that a peer has forwarded.
func (r *Router) HandleDeadline(from paxos.NodeID, m peermsg.Deadline) {
	switch c := r.forwarded[from].Get(m.ID); {
	case c == nil:
	case c.RelayedAs != 0:
		r.outbox.SendBulk(r.route.hop, peermsg.Deadline{ID: c.RelayedAs, Remaining: m.Remaining})
	default:
		c.DueAt = r.env.Now.Add(m.Remaining)
	}
}

// HandleCancel drops a command that a peer has forwarded, unless it has been proposed.
func (r *Router) HandleCancel(from paxos.NodeID, m peermsg.Cancel) {
	switch c := r.forwarded[from].Get(m.ID); {
	case c == nil:
	case c.RelayedAs != 0:
		r.outbox.SendBulk(r.route.hop, peermsg.Cancel{ID: c.RelayedAs})
	default:
		r.scheduler.ObserveCancel(c)
		if c.ForwardedAt.IsZero() {
			r.countHold(c.AdmittedAt)
			r.sendResponse(c, batch.Answer{Status: batch.Withdrawn})
			c.Command.Input = ""
			r.sweepQueues()
		}
	}
}

// MayPropose reports whether queued commands may follow those that the leader has in flight.
// hasBacklog says whether decisions wait for the state machine, and applying how long its call lasts.
func (r *Router) MayPropose(hasBacklog bool, applying time.Duration, inFlight func() int) bool {
	if r.env.Now.Before(r.pausedUntil) {
		return false
	}
	if r.env.NoLoadControl {
		return true
	}
	if r.scheduler.AreCallersGivingUp() {
		return inFlight() < r.window.BusyCommands(applying)
	}
	return !hasBacklog || inFlight() < r.window.SurelyBusyCommands(applying)
}

// ProposalDelay returns how long the leader's next command has waited.
func (r *Router) ProposalDelay() time.Duration {
	if !r.leads() || !r.HasQueued() {
		return 0
	}
	return r.env.Since(r.queued[0].AdmittedAt)
}
