package whole

import (
	"context"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file checks what members claim about their leadership.

// runLeaderTasks calls Member.WhileLeading until the member stops. Each task runs until it is
// cancelled.
func (w *world) runLeaderTasks(s *server) {
	n := s.node
	if n.server != s {
		return
	}
	task := func(ctx context.Context, token paxos.Ballot) {
		if s.leaderTask != nil {
			w.violate(propertyLeadership, "WhileLeading at %v starts a task before the last one has returned", n.id)
		}
		if token.Leader != n.id || w.ballot.Less(token) {
			w.violate(propertyLeadership, "%v has not led with its task's fencing token %v", n.id, token)
		}
		w.succeeded["WhileLeading"]++
		s.leaderTask, s.token = ctx, token
		s.Block(func() bool { return ctx.Err() != nil }, time.Time{})
		if cause := context.Cause(ctx); cause != member.ErrLeadershipLost && !s.dead {
			w.violate(propertyLeadership, "the task of WhileLeading at %v is cancelled with %q", n.id, cause)
		}
		s.leaderTask = nil
	}
	err := n.call("WhileLeading", never, func(ctx context.Context, m *member.Member) error {
		return m.WhileLeading(ctx, task)
	})
	if err == nil {
		w.violate(propertyLeadership, "WhileLeading at %v returns without a reason", n.id)
	}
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
