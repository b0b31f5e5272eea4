package oracle

import (
	"context"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// Tasks checks that WhileLeading runs one task while its member leads, with a fencing token of
// its generation and ballot.
type Tasks struct {
	checker
	health *Health
	tasks  perServer[task]
}

// A task is the running or the last task at a server.
type task struct {
	ctx      context.Context // nil once it has returned
	token    paxos.Ballot
	finished bool // it has returned by itself
	expired  bool // it has ended with the context of WhileLeading
}

func (t *task) active() bool { return t.ctx != nil && t.ctx.Err() == nil }

func newTasks(c checker, health *Health) *Tasks {
	o := &Tasks{checker: c, health: health}
	c.world.On.TurnBegan.Do(o.checkReacted)
	c.world.On.CallEnded.Do(o.callEnded)
	return o
}

// Started is called when a task starts.
func (o *Tasks) Started(ctx context.Context, s *env.Server, token paxos.Ballot) {
	token.N -= s.Member.Status().Generation << 40 // Backups checks the generation
	t := o.tasks.of(s)
	restarted := t.finished && token == t.token
	switch {
	case t.ctx != nil:
		o.violate(propertyLeadership, "WhileLeading at %v starts a task before the last one has returned", s.Node)
	case token.Leader != s.Node.ID || o.world.Ballot.Less(token):
		o.violate(propertyLeadership, "%v has not led with its task's fencing token %v", s.Node, token)
	case restarted && o.health.IsQuiet():
		o.violate(propertyLeadership, "WhileLeading at %v restarts a task that has returned", s.Node)
	}
	*t = task{ctx: ctx, token: token}
}

// Returned is called when a task returns.
func (o *Tasks) Returned(s *env.Server) {
	t := o.tasks.of(s)
	switch cause := context.Cause(t.ctx); cause {
	case nil:
		t.finished = true
	case context.DeadlineExceeded:
		t.expired = true
	case member.ErrLeadershipLost:
	default:
		o.violate(propertyLeadership, "the task of WhileLeading at %v is canceled with %q", s.Node, cause)
	}
	t.ctx = nil
}

func (o *Tasks) callEnded(c *env.Call) {
	if c.Method != "WhileLeading" || c.Dead {
		return
	}
	t := o.tasks.of(c.Server)
	if c.Err == nil || t.ctx != nil {
		o.violate(propertyLeadership, "WhileLeading at %v returns without a reason, or before its task", c.Node)
	}
	*t = task{}
}

// observersRan reports whether Watch and WhileLeading have had the chance to react to the last
// turn.
func (c checker) observersRan(s *env.Server) bool {
	return c.world.Watchers && s.Node.ResumedAt < s.TurnAt
}

func (o *Tasks) checkReacted(s *env.Server) {
	if !o.observersRan(s) {
		return
	}
	t, status := o.tasks.of(s), &s.Status
	current := t.token == status.Ballot
	outdated := t.active() && !(status.Leads && current)

	// The end of the caller's context cancels the task, but WhileLeading notices only with the next
	// status. The leadership may have expired since the turn.
	hadTask := current && (t.finished || t.expired)
	missing := t.ctx == nil && !hadTask && s.Member.Status().Leads
	if outdated || missing {
		o.violate(propertyLeadership, "%v has Leads=%t and ballot %v, but its task runs: %t, with token %v", s.Node,
			status.Leads, status.Ballot, t.active(), t.token)
	}
}
