package member

import (
	"context"
	"iter"
	"slices"

	"multipaxos/impl/internal/server/sched"
)

// Watch yields the member's status at once, and again whenever the leader, the ballot, the
// membership or the quarantine changes, more slots are applied, or the member stops. The last
// status has Status.Error set. A slow caller skips intermediate statuses and delays nobody. Watch
// also ends when ctx is done.
//
// The slots that it reports never decrease, and it always reports the latest change.
func (m *Member) Watch(ctx context.Context) iter.Seq[Status] {
	return func(yield func(Status) bool) {
		for last, first := (Status{}), true; ctx.Err() == nil; first = false {
			changed := m.nextStatus()
			if s := m.Status(); first || worthReporting(&last, &s) {
				if !yield(s) || s.Error != "" {
					return
				}
				last = s
			}
			sched.Receive(ctx, m.sched, changed, nil)
		}
	}
}

func worthReporting(last, s *Status) bool {
	return last.Slot != s.Slot || last.Learner != s.Learner || last.Leader != s.Leader || last.Leads != s.Leads ||
		last.Votes != s.Votes || last.Joined != s.Joined || last.Removed != s.Removed || last.Error != s.Error ||
		last.Ballot != s.Ballot || last.Quarantined != s.Quarantined || !slices.Equal(last.Members, s.Members)
}

// nextStatus returns a channel that is closed when the next status is published.
func (m *Member) nextStatus() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.statusChanged == nil {
		m.statusChanged = make(chan struct{})
	}
	return m.statusChanged
}

func (m *Member) notifyWatchersLocked() {
	if m.statusChanged != nil {
		close(m.statusChanged)
		m.statusChanged = nil
	}
}
