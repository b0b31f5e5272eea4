package admission

import "time"

// ReportAfter divides a call's timeout. Once the call has waited for that part, such as 125 ms of a
// second, the leader is told of its deadline.
const ReportAfter = 8

// Timeouts remembers the shortest timeout of the calls that have recently had to wait. The leader
// limits its proposed work to a part of that timeout, because those calls wait behind that work.
// The zero value knows of no timeout.
type Timeouts struct{ shortest recentMinimum }

// Add takes the timeout of a call that has had to wait.
func (t *Timeouts) Add(timeout time.Duration, now time.Time) { t.shortest.add(max(timeout, 1), now) }

// Shortest returns the shortest recent timeout, or 0 if there is none.
func (t *Timeouts) Shortest(now time.Time) time.Duration {
	if t.shortest.current == 0 || now.Sub(t.shortest.startedAt) > 2*latencyMemory {
		return 0
	}
	return t.shortest.value()
}
