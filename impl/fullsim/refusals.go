package fullsim

import (
	"context"
	"errors"
	"slices"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
)

// This file checks that every error has its cause. A member that refuses at will would satisfy all
// safety properties. The causes are facts that the simulator knows, not the member's view of them.

// A refusal is an error with the condition under which a call may return it.
type refusal struct {
	err     error
	cause   string
	applies func(w *world, c *call) bool
}

// refusals are tried in order, so the errors that wrap others come first.
var refusals = []refusal{
	{context.DeadlineExceeded, "its context has ended", func(_ *world, c *call) bool { return c.expired }},
	{member.ErrBusy, "the calls before it have filled a queue", func(_ *world, c *call) bool {
		return c.mayBeBusy || c.server.totalCalls > maxPendingCalls*9/10 // the member has commands of its own
	}},
	{member.ErrRemoved, "Remove was called for the member", func(_ *world, c *call) bool {
		return c.server.node.inMaintenance
	}},
	{member.ErrDiffers, "the member's state is wrong", func(w *world, c *call) bool {
		d := c.server.node.disk
		// An application's state machine may diverge by itself. Divergence then reports the
		// quarantine.
		return d == w.divergence.disk || d.damaged || w.Workload != nil && c.server.member.Status().Quarantined
	}},
	{member.ErrNoReader, "the state machine has no Read", func(w *world, _ *call) bool { return w.Minimal }},
	{member.ErrLastMember, "all other members have left", func(w *world, _ *call) bool {
		return len(slices.DeleteFunc(w.voters(), func(n *node) bool { return n.removed })) == 1
	}},
	{member.ErrNoMember, "that node is a learner, or is joining or leaving", func(w *world, c *call) bool {
		n := w.node(c.target)
		return n != nil && (n.learner || n.inMaintenance || n.wasTroubled(c))
	}},
	{member.ErrFewVotes, "half of the members, or of the remaining ones, are in trouble", (*world).lacksQuorum},
	{member.ErrNoSuccessor, "the target, or any successor, is in trouble or runs the previous release",
		(*world).lacksSuccessor},
	{member.ErrNoUpgrade, "a binary lacks the next version", func(w *world, c *call) bool {
		active := w.firstVersion
		if t := c.server.node.tally(); t != nil {
			active = t.version
		}
		return w.Minimal || slices.ContainsFunc(w.nodes, func(n *node) bool {
			return n.downAt >= c.started || n.server == nil || w.firstVersion+n.server.binary-1 <= active
		})
	}},
	{member.ErrClusterExists, "the cluster exists, or another call is creating it", func(w *world, _ *call) bool {
		return w.bootstrapCalls > 1 || slices.ContainsFunc(w.nodes, func(n *node) bool { return n.disk.synced.Slot != 0 })
	}},
	{member.ErrNoResponse, "a node that is needed is down or faulty", func(w *world, c *call) bool {
		return 2*c.absent.Len() >= len(w.nodes) || slices.ContainsFunc(w.nodes, func(n *node) bool {
			n.observeTrouble()
			return n.faultyAt >= c.started && !c.absent.Has(n.id)
		})
	}},
	// The results of a command are in the log, and client.checkRefusal knows the command.
	{member.ErrForgotten, "the call is a command", isCommand},
	{member.ErrWithdrawn, "the call is a command", isCommand},
	{member.ErrKeyReused, "the call is a command", isCommand},
	{member.ErrPanicked, "the call is a command", isCommand},
	{errMachine, "it was injected", func(*world, *call) bool { return true }},
}

// interruptions has the error that a method wraps if its context ends while it may still take
// effect.
var interruptions = map[string]error{
	"Invoke": member.ErrUnknown, "Execute": member.ErrUnknown, "Bootstrap": member.ErrUnknown,
	"Remove": member.ErrUnknown, "Promote": member.ErrUnknown, "Upgrade": member.ErrUnknown,
	"TransferLeadership": member.ErrNotYet, "HandOver": member.ErrNotYet,
}

func isCommand(_ *world, c *call) bool { return c.method == "Invoke" || c.method == "Execute" }

// observeTrouble notes whether a node may be unable to respond, vote or lead now.
func (n *node) observeTrouble() {
	w, r := n.w, n.replica()
	if !n.running() || n.faulty() {
		n.faultyAt = w.now
	}
	if n.faultyAt == w.now || r == nil || !n.votes() || r.Slot+16 < r.NextSlot || n.disk == w.divergence.disk ||
		n.server.status.Quarantined {
		n.troubledAt = w.now
	}
}

// wasTroubled reports whether that was so during a call, or so shortly before that others still
// remember it.
func (n *node) wasTroubled(c *call) bool {
	n.observeTrouble()
	return n.troubledAt >= c.started-settleTimeouts*n.w.leaderTimeout()
}

// lacksQuorum reports whether Remove may have found too few members.
func (w *world) lacksQuorum(c *call) bool {
	members, fit := 0, 0
	for _, n := range w.voters() {
		if n.id == c.target {
			continue
		} else if n.inMaintenance {
			return true // the member that was called may not know yet whether this one counts
		}
		if members++; !n.wasTroubled(c) {
			fit++
		}
	}
	// Before it has caught up, the member also needs a majority with the target.
	tooFewWithTarget := w.node(c.target).wasTroubled(c) && 2*fit <= members+1
	return 2*fit <= members || tooFewWithTarget || c.server.node.wasTroubled(c) || w.slowUntil >= c.started
}

// lacksSuccessor reports whether a leadership transfer may have found nobody to ask.
func (w *world) lacksSuccessor(c *call) bool {
	unfit := func(n *node) bool { return n.wasTroubled(c) || w.oldReleaseUntil(n.id) >= c.started }
	if c.target != 0 {
		return unfit(w.node(c.target))
	}
	via := c.server.node
	hasFit := slices.ContainsFunc(w.voters(), func(n *node) bool { return n != via && !unfit(n) })
	// The chosen successor may be quarantined meanwhile, and a slow one does not count as caught
	// up.
	return !hasFit || via.wasTroubled(c) || w.maintenance || w.ApplyTime > 0 || w.slowUntil >= c.started
}

// hasTrouble reports whether a member is unhealthy, lacks a vote or lags.
func (w *world) hasTrouble() bool {
	return !w.stable() || slices.ContainsFunc(w.nodes, func(n *node) bool {
		r := n.replica()
		return n.faulty() || n.disk == w.divergence.disk || r.Slot+16 < r.NextSlot
	})
}

// checkRefusal checks that a call has failed for a reason.
func (w *world) checkRefusal(c *call, err error) {
	s := c.server
	if err == errDisconnected || s.dead || c.invalid || s.node.foreign {
		return
	}
	if stopped := s.member.Err(); stopped != nil && errors.Is(err, stopped) ||
		s.stopping && errors.Is(err, member.ErrClosed) {
		return // server.exit checks why it has stopped
	}
	want := interruptions[c.method]
	if want != nil && errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, want) {
		w.violate(propertyRefusals, "%s at %v is interrupted with %q, which does not wrap %q", c.method, s.node.id, err,
			want)
	}
	for _, r := range refusals {
		if errors.Is(err, r.err) {
			if !r.applies(w, c) {
				w.violate(propertyRefusals, "%s at %v fails with %q, which it may only if %s. %s", c.method, s.node.id,
					err, r.cause, w.describe())
			}
			return
		}
	}
	w.violate(propertyRefusals, "%s at %v fails without a cause: %v", c.method, s.node.id, err)
}

// checkRefusal checks the errors that depend on a command and its session.
func (c *client) checkRefusal(cmd *command, err error) {
	w, justified := c.w, true
	switch {
	case errors.Is(err, member.ErrForgotten):
		// Each start of a member may open sessions too, so the count is a lower bound.
		justified = cmd.cluster != w.cluster || !c.invokes && c.cluster != w.cluster ||
			2*w.sessions > batch.MaxSessions || 2*w.verboseCommands*verboseOutput > batch.MaxResponseBytes
	case errors.Is(err, member.ErrWithdrawn):
		justified = !c.invokes && cmd.seq < c.seq
	case errors.Is(err, member.ErrKeyReused):
		justified = cmd.rejected != nil
	}
	if !justified {
		w.violate(propertyRefusals, "%v refuses %s without a cause: %v", c.node.id, cmd.name, err)
	}
}

// The documented limits of each queue of calls.
const (
	maxPendingBytes = 32 << 20
	maxPendingCalls = 32_768
	ownCommandBytes = 4 << 10 // generous for the member's own commands, and the other calls of the workload
)

// noteInput gives the running call the size of its input, and notes whether a queue may lack room
// for that. The inbox holds the calls since the event loop last woke, even cancelled ones. The
// other queues hold those that have not returned.
func (w *world) noteInput(size int) {
	c := w.running.call
	s := c.server
	c.size, s.pendingBytes, s.inboxBytes = size, s.pendingBytes+size, s.inboxBytes+size
	c.mayBeBusy = max(s.pendingBytes, s.inboxBytes)+ownCommandBytes > maxPendingBytes
}
