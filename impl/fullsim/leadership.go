package fullsim

import (
	"context"
	"errors"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file checks what members claim about their leadership.

// runLeaderTasks calls Member.WhileLeading. Most tasks run until they are cancelled, and some take
// a while to return then. It reports whether the timeout has ended the call, and not the member.
func (w *world) runLeaderTasks(s *server, timeout time.Duration) (timedOut bool) {
	n := s.node
	s.taskHasReturned, s.taskExpired = false, false
	task := func(ctx context.Context, token paxos.Ballot) {
		if s.leaderTask != nil {
			w.violate(propertyLeadership, "WhileLeading at %v starts a task before the last one has returned", n.id)
		}
		if token.Leader != n.id || w.ballot.Less(token) {
			w.violate(propertyLeadership, "%v has not led with its task's fencing token %v", n.id, token)
		}
		if s.taskHasReturned && token == s.token && w.isQuiet() {
			w.violate(propertyLeadership, "WhileLeading at %v restarts a task that has returned", n.id)
		}
		w.succeeded["WhileLeading"]++
		s.leaderTask, s.token, s.taskHasReturned = ctx, token, false
		defer func() { s.leaderTask, s.taskExpired = nil, context.Cause(ctx) == context.DeadlineExceeded }()
		if w.random.IntN(4) == 0 {
			s.Block(func() bool { return ctx.Err() != nil }, s.Now().Add(1+w.upTo(3*time.Second)))
			s.taskHasReturned = ctx.Err() == nil
			return
		}
		s.Block(func() bool { return ctx.Err() != nil }, time.Time{})
		if cause := context.Cause(ctx); cause != member.ErrLeadershipLost && cause != context.DeadlineExceeded {
			w.violate(propertyLeadership, "the task of WhileLeading at %v is cancelled with %q", n.id, cause)
		}
		if w.random.IntN(2) == 0 {
			s.Block(func() bool { return s.member.Err() != nil }, s.Now().Add(1+w.upTo(3*w.leaderTimeout())))
		}
	}
	err := n.call("WhileLeading", timeout, func(ctx context.Context, m *member.Member) error {
		return m.WhileLeading(ctx, task)
	})
	if err == nil || s.leaderTask != nil && !s.dead {
		w.violate(propertyLeadership, "WhileLeading at %v returns without a reason, or before its task", n.id)
	}
	return errors.Is(err, context.DeadlineExceeded)
}

// checkLeadership checks that a member stops leading, and cancels its task, within three leader
// timeouts after its event loop has last heard from a majority. Peers of the previous release
// cannot be probed, so they count as heard.
func (w *world) checkLeadership(s *server, status *member.Status) {
	hasTask := s.leaderTask != nil && s.leaderTask.Err() == nil
	if !status.Leads && !hasTask {
		return
	}
	heard := 0
	for _, id := range status.Members {
		if id == s.node.id || w.now <= max(s.heardAt[id], w.oldReleaseUntil(id))+3*w.leaderTimeout() {
			heard++
		}
	}
	if 2*heard <= len(status.Members) {
		w.violate(propertyLeadership, "%v has heard from only %d of %v for three leader timeouts, but Leads is %t "+
			"(task running: %t)", s.node.id, heard, status.Members, status.Leads, hasTask)
	}
}
