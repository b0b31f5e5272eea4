package timers

import (
	"container/heap"
	"math/rand/v2"
	"slices"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// Queue holds the timers that the node's roles have set. The roles tolerate a timer that fires
// early, and ignore the timers of roles that have stopped.
//
// Invariants:
//   - A timer stays queued until it expires, unless a bootstrap replaces the node that set it.
//   - The jitter depends only on the disk ID and the boot count, so a simulated run can be
//     repeated.
type Queue struct {
	env     *base.Env
	random  *rand.Rand
	pending timerHeap
}

type pendingTimer struct {
	at    time.Time
	timer paxos.Timer
}

// New returns the empty Queue of a process that started with log segment boot.
func New(env *base.Env, disk paxos.DiskID, boot uint64) *Queue {
	return &Queue{env: env, random: rand.New(rand.NewPCG(uint64(disk), boot))}
}

// Schedule sets a timer. The delay has 10% of jitter, so that members do not act in lockstep.
func (q *Queue) Schedule(delay time.Duration, t paxos.Timer) {
	q.env.ReportOverride("jitter")
	delay = q.env.Scaled(time.Duration(float64(delay) * (0.9 + 0.2*q.random.Float64())))
	heap.Push(&q.pending, pendingTimer{q.env.Now.Add(delay), t})
}

// NextDeadline returns when the first timer fires, or idle if there is none. A node that bootstraps
// a cluster has none until others join.
func (q *Queue) NextDeadline(idle time.Time) time.Time {
	if len(q.pending) == 0 {
		return idle
	}
	return q.pending[0].at
}

// PopExpired removes and returns a timer that has expired, if there is one.
func (q *Queue) PopExpired() (t paxos.Timer, ok bool) {
	if len(q.pending) > 0 && !q.pending[0].at.After(q.env.Now) {
		return heap.Pop(&q.pending).(pendingTimer).timer, true
	}
	return t, false
}

// Has reports whether a timer of the given kind is set.
func (q *Queue) Has(kind paxos.TimerKind) bool {
	return slices.ContainsFunc(q.pending, func(t pendingTimer) bool { return t.timer.Kind == kind })
}

// Clear drops all timers, because the node that set them has been replaced.
func (q *Queue) Clear() { q.pending = nil }

type timerHeap []pendingTimer

func (h timerHeap) Len() int           { return len(h) }
func (h timerHeap) Less(i, j int) bool { return h[i].at.Before(h[j].at) }
func (h timerHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *timerHeap) Push(t any)        { *h = append(*h, t.(pendingTimer)) }
func (h *timerHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
