package oracle

import (
	"strings"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// warnings checks that every warning has its cause, as every error must. A member logs one when it
// drops or skips something, and then relies on a retry.
type warnings struct {
	checker
	health *Health
}

const oversizedWarning = "sending an oversized frame"

func newWarnings(c checker, health *Health) { c.world.On.Warned.Do(warnings{c, health}.check) }

func (o warnings) check(w env.Warning) {
	if o.hasCause(w.Server, w.Message) {
		return
	}
	text := w.Message
	for attr := range w.Attrs {
		text += " " + attr.String()
	}
	o.violate(propertyWarnings, "%v logs without a cause: %s", w.Node, text)
}

func (o warnings) hasCause(s *env.Server, message string) bool {
	switch is := func(prefix string) bool { return strings.HasPrefix(message, prefix) }; {
	case is("message rejected"), is("frame rejected"), is("the network lacks"), is("rejecting a node of release"):
		return false
	case is("snapshot rejected"):
		return o.world.Stats.Did[plan.Flip]+o.world.Stats.Did[plan.Truncate]+o.world.Stats.Did[plan.Rot] > 0
	case is("checkpoint skipped"), is("cannot "):
		return hasFailedIO(s)
	case is("ignoring a damaged file"):
		return s.Node.Disk.Damaged
	case is("dropping an incomplete record"):
		return s.Node.Disk.MayBeTorn || s.Node.Disk.Damaged
	case is("rejecting a node of another cluster"):
		return o.world.Strangers != nil
	case is("a node that is marked as removed"):
		return o.world.Stats.Did[plan.Decommission] > 0
	case is("View, Stream or Fork is slow"):
		return false
	case is("the state machine is slow"):
		return o.mayBeSlow(s)
	case is("a call to the state machine has not returned"):
		// SlowWaits counts a store's wait only when it has ended.
		isInSlowWait := s.ApplyingAt != 0 && o.world.Now-s.ApplyingAt > o.world.ShortestTimeout()
		return s.SlowWaits > 0 || isInSlowWait || s.Node.Disk.BusyUntil > s.StartedAt && !o.health.IsQuiet()
	case is("Snapshot returns different bytes"), is("Snapshot does not return"):
		return o.world.Workload != nil || s.MayStop // for a user's machine, the property Machine has the details
	case is("state machine almost implements"):
		return o.world.Workload != nil
	case is("the state machine panicked"):
		return true // Status.Panics is checked
	case is(oversizedWarning):
		return o.world.LowLimits
	}
	return s.MayStop || s.Stopping || !o.health.IsQuiet()
}
