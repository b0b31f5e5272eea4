package whole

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
	{member.ErrBusy, "a queue can be full", func(w *world, c *call) bool {
		const maxBytes, maxCalls = 32 << 20, batch.MaxAhead / 2
		s := c.server
		return s.peakLoad*max(w.largestInput, w.largestQuery) > maxBytes || 2*s.totalCalls > maxCalls
	}},
	{member.ErrRemoved, "Remove was called for the member", func(_ *world, c *call) bool {
		return c.server.node.inMaintenance
	}},
	{member.ErrDiffers, "the member's state is wrong", func(w *world, c *call) bool {
		d := c.server.node.disk
		return d == w.divergence.disk || d.damaged
	}},
	{member.ErrNoReader, "the state machine has no Read", func(w *world, _ *call) bool { return w.Minimal }},
	{member.ErrLastMember, "all other members have left", func(w *world, _ *call) bool {
		return len(slices.DeleteFunc(w.voters(), func(n *node) bool { return n.removed })) == 1
	}},
	{member.ErrNoMember, "a node is a learner, or is joining or leaving", func(w *world, c *call) bool {
		return len(w.learners()) > 0 || w.wasTroubled(c)
	}},
	{member.ErrFewVotes, "another member is in trouble", (*world).wasTroubled},
	{member.ErrNoSuccessor, "another member is in trouble, or there is none", func(w *world, c *call) bool {
		return len(w.voters()) == 1 || w.wasTroubled(c)
	}},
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
	{member.ErrNoResponse, "another node is in trouble", (*world).wasTroubled},
	// The results of a command are in the log, and client.checkRefusal knows the command.
	{member.ErrForgotten, "the call is a command", isCommand},
	{member.ErrWithdrawn, "the call is a command", isCommand},
	{member.ErrKeyReused, "the call is a command", isCommand},
	{member.ErrPanicked, "the call is a command", isCommand},
	{errMachine, "it was injected", func(*world, *call) bool { return true }},
}

func isCommand(_ *world, c *call) bool { return c.method == "Invoke" || c.method == "Execute" }

// wasTroubled reports whether a member may have been unable to respond, vote or lead during a call.
func (w *world) wasTroubled(c *call) bool {
	since := c.started - 10*w.leaderTimeout()
	return w.troubledAt >= since || w.oldReleaseUntil(1) >= since || w.hasTrouble()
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
	if err == errDisconnected || s.dead || s.stopping || c.invalid || s.node.foreign {
		return
	}
	if s.member.Err() != nil {
		return // server.exit checks why it has stopped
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

// noteCall counts a call towards the load of a server. A cancelled call stays in the member's inbox
// until the event loop runs, so those since its last iteration count too.
func (s *server) noteCall() {
	s.totalCalls++
	s.recentCalls++
	s.peakLoad = max(s.peakLoad, len(s.callers)+s.recentCalls)
}
