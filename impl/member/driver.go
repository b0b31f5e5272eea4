package member

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/journal"
)

// A driver gives a core, the deterministic part of a member, a clock and goroutines: real ones, or
// those of a simulator. The network and the file system are supplied separately.
//
// A base.TaskRunner runs a task on another goroutine. The task returns a function, finish, which
// the event loop then calls, and which may therefore use the core.
type driver struct {
	createJournal func(h journal.Header) (*journal.Recorder, error)
	deliver       func()           // delivers the responses so far, before the turn ends
	clock         func() time.Time // measures durations within a turn
	background    base.TaskRunner  // for tasks whose duration grows with the state
	chunkIO       base.TaskRunner  // for reading or writing one chunk of a snapshot
	afterStep     func()           // for the simulator; may be nil
	afterTurn     func()           // for the simulator; may be nil
}

// realDriver connects a core to this process.
func (m *Member) realDriver(journalDir string) driver {
	background := func(task func() (finish func())) {
		m.tasks.Go(m.sched, func() { _ = m.inbox.post(taskFinished(task())) }) // a stopped member needs no result
	}
	return driver{
		createJournal: func(h journal.Header) (*journal.Recorder, error) { return journal.Create(journalDir, h, 0) },
		deliver:       m.deliverEarly,
		clock:         m.sched.Now,
		background:    background,
		chunkIO:       background,
	}
}
