package oracle

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// The callers of loads and users leave before their calls are overdue, and may be passed over. But
// only a backlog or some trouble explains that a call times out. Without those, it was lost.

// backlog returns the entry of Deadlines.backlogs for this tick. workAhead is indexed by node.
func (o *Deadlines) backlog(workAhead []func() time.Duration) (most time.Duration) {
	recently := o.world.Now - settleTimeouts*o.world.Timeout()
	hasSettled := max(o.changedAt, o.world.ChangedAt, o.world.EchoesUntil) < recently
	isLeftAlone := o.world.ActiveFaults+len(o.health.admin) == 0 && !o.world.Maintenance
	if o.world.Load == nil && o.world.Users == nil || !hasSettled || !isLeftAlone {
		return env.Never
	}
	for _, n := range o.world.Nodes {
		if !n.Joined() || o.isBrokenAt(n) || n.Server.Stages.Has(plan.Transferring) {
			return env.Never
		}
		most = max(most, workAhead[n.ID]())
	}
	if !o.world.NoLoadControl && o.abandonedAt < recently { // the members have dropped or done that work
		most -= max(0, o.abandonedUntil-o.world.Now)
	}
	return most
}

// isLost reports whether nothing would explain that a call has timed out.
func (o *Deadlines) isLost(c *env.Call) bool {
	if c.Timeout() <= o.world.Timeout() || !o.MustServe(c) || !o.world.CalmSince(c.CalledAt) {
		return false
	}
	during := o.backlogs[min(int(c.CalledAt/env.TickEvery), len(o.backlogs)-1):]
	return slices.Max(during) < c.Timeout()/collapseFactor
}

func (o *Deadlines) checkLost(c *env.Call) {
	if env.TimedOut(c.Err) && o.isLost(c) {
		o.violate(clauseLostCall, "%s(%s) at %v has timed out after %v, without a fault or a backlog. %s", c.Method,
			c.Name, c.Node, o.world.Now-c.CalledAt, o.world.Describe())
	}
}
