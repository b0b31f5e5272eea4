package oracle

import (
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

// isLost reports whether a call that times out has waited through a lull: a time without trouble that
// is longer than a leader timeout, and far longer than any backlog in it.
func (o *Deadlines) isLost(c *env.Call) bool {
	if !o.MustServe(c) || !o.world.CalmSince(o.world.Now-env.TickEvery) {
		return false
	}
	timeOf := func(tick int) time.Duration {
		return min(max(time.Duration(tick)*env.TickEvery, c.CalledAt), c.CalledAt+c.Timeout())
	}
	for first := int(c.CalledAt / env.TickEvery); first < len(o.backlogs); first++ {
		most := o.backlogs[first]
		for next := first + 1; next <= len(o.backlogs) && most < c.Timeout()/collapseFactor; next++ {
			most = max(most, o.backlogs[min(next, len(o.backlogs)-1)])
			if lull := timeOf(next) - timeOf(first); lull > o.world.Timeout() && most < lull/collapseFactor {
				return true
			}
		}
	}
	return false
}

func (o *Deadlines) checkLost(c *env.Call) {
	if env.TimedOut(c.Err) && o.isLost(c) {
		o.violate(clauseLostCall, "%s(%s) at %v has timed out after %v, despite a time without faults or backlog. %s",
			c.Method, c.Name, c.Node, o.world.Now-c.CalledAt, o.world.Describe())
	}
}
