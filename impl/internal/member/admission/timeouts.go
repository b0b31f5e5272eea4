package admission

import "time"

// ReportAfter is the part of its timeout that a call waits before the leader learns of its deadline.
const ReportAfter = 8

// Timeouts remembers the shortest timeout of the calls that have recently had to wait. The zero
// value knows of none.
type Timeouts struct{ shortest recentMinimum }

// Add takes the timeout of such a call.
func (t *Timeouts) Add(timeout time.Duration, now time.Time) { t.shortest.add(max(timeout, 1), now) }

// Shortest returns that timeout, or 0 if no call with a deadline has had to wait.
func (t *Timeouts) Shortest(now time.Time) time.Duration {
	if t.shortest.current == 0 || now.Sub(t.shortest.startedAt) > 2*latencyMemory {
		return 0
	}
	return t.shortest.value()
}
