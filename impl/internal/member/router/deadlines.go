package router

import (
	"slices"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/admission"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Under overload, commands wait in the leader's queue, and the leader should not spend time on
// those whose callers are gone. If one of a member's commands waits for long, the member tells the
// leader when its caller will give up (peermsg.Deadline), and then that it has (peermsg.Cancel). A
// command that is served promptly causes neither message. The deadline is the one that the caller
// has stated, or is presumed from how soon other callers have hung up.
//
// Invariants:
//   - A deadline changes only the order of commands that are not proposed yet.
//   - The leader drops a command only if its caller has given up, and then responds with Withdrawn.
//     A copy of it may still be applied, so no caller ever sees that response.

const (
	// reportMemory is how long after a slow command new commands are expected to wait too.
	reportMemory = time.Second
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
	if r.own.calls.Usage().Calls > 0 {
		waited = r.env.Since(r.own.calls.Get(r.own.calls.LowestID()).AdmittedAt)
	}
	if waited >= admission.ReviewInterval && !r.env.NoLoadControl {
		r.slowAt = r.env.Now
		r.reportDeadlines()
	} else if r.env.Since(r.slowAt) > reportMemory {
		r.slowAt = time.Time{}
	}
	// The window must know whether the link is the cause. If no responses come, WatchForwarded pings.
	isServed := r.route.forwards() && r.env.Since(r.route.respondedAt) <= r.route.responseTimeout()
	if isServed && r.own.window.MayBeLate(waited) && r.env.Since(r.route.listedAt) > r.env.Scaled(base.ProbeInterval) {
		r.outbox.PingBulk(r.route.hop)
	}
	if r.route.leads() {
		r.queued = slices.DeleteFunc(r.queued, isObsolete)
		r.scheduler.Reorder(r.queued)
	}
}

// reportDeadlines reports the deadline of each client's command that has waited for a part of its
// timeout, and again if the deadline has moved by as much. Only clients' commands have a Credit.
func (r *Router) reportDeadlines() {
	for _, c := range r.own.calls.All() {
		if c.Credit == 0 || c.Abandoned || !r.route.leads() && c.Stage == call.Queued {
			continue
		}
		timeout, ok := r.own.waiting.TimeoutOf(c)
		if !ok {
			timeout = distantDeadline
		}

		unreported := r.env.Since(c.ArrivedAt)
		if !c.DueAt.IsZero() {
			unreported = c.ArrivedAt.Add(timeout).Sub(c.DueAt).Abs()
		}
		if unreported >= timeout/admission.ReportAfter {
			r.reportDeadline(c, timeout)
		}
	}
}

// reportShortDeadline reports a new command's deadline at once if other commands have had to wait,
// and its timeout is so short that the next review would be too late.
func (r *Router) reportShortDeadline(c *call.Call) {
	if c.Credit == 0 || r.slowAt.IsZero() {
		return
	}
	if timeout, ok := r.own.waiting.TimeoutOf(c); ok && timeout/admission.ReportAfter < admission.ReviewInterval {
		r.reportDeadline(c, timeout)
	}
}

func (r *Router) reportDeadline(c *call.Call, timeout time.Duration) {
	c.DueAt = c.ArrivedAt.Add(timeout)
	if r.route.forwards() {
		r.sendDeadline(c.ID, c.DueAt.Sub(r.env.Now))
	}
}

func (r *Router) sendDeadline(id uint64, remaining time.Duration) {
	remaining = max(remaining-max(r.route.hopDistance(), r.own.window.Links()), 0)
	r.outbox.SendBulk(r.route.hop, peermsg.Deadline{ID: id, Remaining: remaining})
}

// ReportQueryTimeout takes the shortest timeout of the queries that have had to wait, or 0. A query
// waits for all that is proposed, so only the leader can help it.
func (r *Router) ReportQueryTimeout(timeout time.Duration) {
	if timeout == 0 || r.env.NoLoadControl || r.env.Since(r.queriesReportedAt) < reportMemory/2 {
		return
	}
	r.queriesReportedAt = r.env.Now
	if r.route.forwards() {
		r.sendDeadline(peermsg.QueriesID, timeout)
	} else {
		r.scheduler.ObserveQueryTimeout(timeout)
	}
}

// HandleDeadline takes the deadline of a command that a peer has forwarded, or the timeout of its queries.
func (r *Router) HandleDeadline(from paxos.NodeID, m peermsg.Deadline) {
	switch c := r.peers.of[from].calls.Get(m.ID); {
	case m.ID == peermsg.QueriesID:
		r.scheduler.ObserveQueryTimeout(m.Remaining)
	case c == nil:
	case c.Stage == call.Relayed:
		r.outbox.SendBulk(r.route.hop, peermsg.Deadline{ID: c.RelayedAs, Remaining: m.Remaining})
	default:
		c.DueAt = r.env.Now.Add(m.Remaining)
	}
}

// HandleCancel drops a command that a peer has forwarded, unless it has been proposed.
func (r *Router) HandleCancel(from paxos.NodeID, m peermsg.Cancel) {
	switch c := r.peers.of[from].calls.Get(m.ID); {
	case c == nil:
	case c.Stage == call.Relayed:
		r.outbox.SendBulk(r.route.hop, peermsg.Cancel{ID: c.RelayedAs})
	default:
		r.scheduler.ObserveCancel(c)
		if c.Stage == call.Queued {
			r.countHold(c.AdmittedAt)
			r.peers.sendResponse(c, batch.Answer{Status: batch.Withdrawn})
			c.Command.Input = ""
			r.sweepQueues()
		}
	}
}

// MayPropose reports whether queued commands may follow those that the leader has in flight.
// hasBacklog says whether decisions wait for the state machine, and applying how long its current
// or just finished job has taken.
func (r *Router) MayPropose(hasBacklog bool, applying time.Duration, inFlight [call.NumTracks]int) bool {
	return !r.env.Now.Before(r.peers.pause.until) && r.scheduler.HasRoom(inFlight, hasBacklog, applying)
}

// ProposalDelay returns how long the leader's next command has waited.
func (r *Router) ProposalDelay() time.Duration {
	if !r.route.leads() || !r.HasQueued() {
		return 0
	}
	return r.env.Since(r.queued[0].AdmittedAt)
}
