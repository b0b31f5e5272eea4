package member

import (
	"context"
	"log/slog"
	"time"

	"multipaxos/impl/internal/member/identity"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/internal/server/sched"
	"multipaxos/impl/paxos"
)

func init() { layer.MemberLog = func(m any) *slog.Logger { return m.(*Member).log } }

// WhileLeading runs task each time this member becomes the leader, and cancels the task's context
// with ErrLeadershipLost when Status.Leads becomes false or the ballot changes. A leader that loses
// contact with its majority notices within three leader timeouts. WhileLeading waits for the task
// to return before it starts another, and does not restart a task that returns while the member
// still leads.
//
// The tasks of an old and a new leader can overlap. A later leader has a higher fencing token
// (paxos.Ballot.Less), so a resource that the task writes to should reject any token lower than the
// highest that it has seen. The token is the ballot, with Status.Generation<<40 added to its
// number, so that a restored cluster also fences off the one from which its backup was taken.
//
// The state machine is such a resource too. A command that an old leader's task has invoked can be
// applied after those of the new leader, even if its context has ended. To prevent that, use
// package [multipaxos/impl/fence], or put the token in the command and check it in Apply.
//
// WhileLeading returns when ctx is done or the member has stopped, with the reason.
func (m *Member) WhileLeading(ctx context.Context, task func(ctx context.Context, token paxos.Ballot)) error {
	for ctx.Err() == nil {
		changed := m.nextStatus()
		if term, leads := m.currentTerm(); leads {
			m.runDuringTerm(ctx, term, task)
		} else if err := m.Err(); err != nil {
			return err
		} else {
			sched.Receive(ctx, m.sched, changed, nil)
		}
	}
	return context.Cause(ctx)
}

// A term is a period in which this member leads with one ballot.
type term struct {
	token   paxos.Ballot
	expires time.Time // unless the event loop hears from a majority again
}

func (m *Member) currentTerm() (t term, leads bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.status
	token := paxos.Ballot{N: s.Generation<<identity.GenerationShift + s.Ballot.N, Leader: s.Ballot.Leader}
	return term{token, s.leadsUntil}, s.Leads && m.sched.Now().Before(s.leadsUntil)
}

func (m *Member) runDuringTerm(ctx context.Context, first term, task func(context.Context, paxos.Ballot)) {
	taskCtx, cancel := context.WithCancelCause(ctx)
	var running sched.Group
	running.Go(m.sched, func() { task(taskCtx, first.token) })
	var timer sched.Timer
	for ctx.Err() == nil {
		changed := m.nextStatus()
		t, leads := m.currentTerm()
		if !leads || t.token != first.token {
			break
		}
		timer.Sleep(m.sched, changed, t.expires) // also ends if the event loop hangs
	}
	cancel(ErrLeadershipLost)
	running.Wait(m.sched)
}
