package reads

import (
	"time"

	"multipaxos/internal/member/base"
	"multipaxos/internal/member/call"
)

// Stats describe a Queue.
type Stats struct {
	Pending      base.Usage // the queries whose clients wait
	Served       uint64     // queries since the process started
	LastID       uint64     // of the current or last quorum read
	Reading      bool       // a quorum read is in flight
	WaitingSince time.Time  // as in router.Stats, for queries
	FreshAsOf    time.Time  // the state includes all commands acknowledged before this time
}

// Stats returns the current statistics.
func (q *Queue) Stats() Stats {
	since := q.waitingSince
	if len(q.arrivals) > 0 && (since.IsZero() || q.arrivals[0].ArrivedAt.Before(since)) {
		since = q.arrivals[0].ArrivedAt
	}
	return Stats{q.pending, q.served, q.id, q.reading, since, q.freshAsOf}
}

// Len counts the entries in the queue, including canceled ones that have not been swept yet.
func (q *Queue) Len() int {
	n := len(q.serving)
	q.forEachGroup(func(r *group) { n += len(r.queries) + len(r.backups) })
	return n
}

// Waiting returns the queries that await the next quorum read. The caller must not keep the slice.
func (q *Queue) Waiting() []*call.Call { return q.waiting.queries }
