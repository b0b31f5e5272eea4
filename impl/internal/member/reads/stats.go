package reads

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
)

// Stats describe a Queue.
type Stats struct {
	Pending   base.Usage // the queries whose clients wait
	Served    uint64     // queries served since the process started
	LastID    uint64     // the ID of the latest quorum read
	Reading   bool       // a quorum read is in flight
	FreshAsOf time.Time  // the state includes all commands acknowledged before this time

	QueuedSince         time.Time // when the oldest query that waits for the applier arrived, or zero
	WaitingSince        time.Time // since when queries have been pending and none was served, or zero
	Canceled, Completed uint64    // queries since the process started, including Member.Barrier
}

// Stats returns the current statistics.
func (q *Queue) Stats() Stats {
	s := Stats{Pending: q.pending, Served: q.served, LastID: q.lastID, Reading: q.reading, FreshAsOf: q.freshAsOf,
		Canceled: q.cancellations, Completed: q.completed}
	if c := q.ready.Oldest(); c != nil {
		s.QueuedSince = c.ArrivedAt
	}
	if q.pending.Calls > 0 {
		s.WaitingSince = q.waitingSince
	}
	return s
}

// Len counts the entries in the queue, including canceled ones that have not been swept yet.
func (q *Queue) Len() int {
	n := q.ready.Len() + len(q.readyBackups) + len(q.serving)
	q.forEachGroup(func(r *group) { n += len(r.queries) + len(r.backups) })
	return n
}

// Waiting returns the queries that await the next quorum read. The caller must not keep the slice.
func (q *Queue) Waiting() []*call.Call { return q.waiting.queries }
