package admission

import (
	"slices"
	"sort"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
)

const (
	// safetyDeviations is the margin that TCP gives a round trip. Under overload each call leaves at
	// the last moment, so without a margin half of them would be late.
	safetyDeviations = 4
	// transitTime is for the way from a remote caller and back, which no latency here includes.
	transitTime = 100 * time.Millisecond
	// latencySamples is the memory of the mean latency. It spans several batches, because the
	// responses of one are all alike.
	latencySamples = 64
	// latencyMemory ends that memory earlier if responses are rare. The mean would otherwise lag behind
	// a growing queue for many deadlines.
	latencyMemory = 2 * maxDelay
)

// A Queue holds calls until there is capacity for them, by rules 1 to 3.
//
// Invariants:
//   - passed and then fresh list the calls in the order of their arrival.
//   - An entry counts while Call.Waiting is set. A cancellation leaves no more others than those.
type Queue struct {
	env           *base.Env
	passed, fresh []*call.Call
	waiting       int

	responses   uint64
	respondedAt time.Time
	latency     time.Duration // a moving average of the time from leaving to the response
	deviation   time.Duration // likewise, of the differences from it

	presumed      time.Duration // the timeout of callers that state none, or 0
	presumedUntil time.Time
}

// NewQueue returns an empty Queue. It needs only the clock of env.
func NewQueue(env *base.Env) *Queue { return &Queue{env: env} }

// ObserveArrival dates a new call, whether or not it has to wait.
func (q *Queue) ObserveArrival(c *call.Call) { c.ArrivedAt, c.ResponsesBefore = q.env.Now, q.responses }

// Push adds a call, at the place that its arrival gives it.
func (q *Queue) Push(c *call.Call) {
	c.Waiting, c.AdmittedAt = true, time.Time{}
	q.waiting++
	// Only the last of passed is ever looked at again, so c must not get behind it.
	if i := placeOf(c, q.passed); i < len(q.passed) {
		q.fresh = slices.Insert(q.fresh, 0, q.passed[i:]...)
		q.passed = slices.Delete(q.passed, i, len(q.passed))
	}
	q.fresh = slices.Insert(q.fresh, placeOf(c, q.fresh), c)
}

// placeOf returns the index of the first of calls that has arrived after c.
func placeOf(c *call.Call, calls []*call.Call) int {
	isLater := func(i int) bool { return calls[i].ArrivedAt.After(c.ArrivedAt) }
	if len(calls) == 0 || !isLater(len(calls)-1) {
		return len(calls)
	}
	return sort.Search(len(calls), isLater)
}

// Pop removes and returns the call that should go next, or nil.
func (q *Queue) Pop() *call.Call {
	if q.waiting == 0 {
		return nil
	}
	c := q.next()
	q.admit(c)
	return c
}

func (q *Queue) admit(c *call.Call) {
	c.Waiting, c.AdmittedAt = false, q.env.Now
	q.waiting--
}

func (q *Queue) next() *call.Call {
	if q.presumed > 0 && q.env.Now.After(q.presumedUntil) {
		q.presumed = 0
		if len(q.passed) > 0 {
			q.passed, q.fresh = nil, append(q.passed, q.fresh...)
		}
	}

	// The latency or the queue may have shrunk since these were passed over.
	for n := len(q.passed); n > 0 && (isOver(q.passed[n-1]) || !q.isTooLate(q.passed[n-1])); n-- {
		if c := popLast(&q.passed); c.Waiting {
			return c
		}
	}
	for len(q.fresh) > 0 {
		switch c := popFirst(&q.fresh); {
		case isOver(c):
		case q.isTooLate(c):
			q.passed = append(q.passed, c)
		default:
			return c
		}
	}
	return popLast(&q.passed) // the newest has the best chance
}

// isTooLate reports whether a call should be passed over.
func (q *Queue) isTooLate(c *call.Call) bool {
	timeout, isStated := c.Deadline.Sub(c.ArrivedAt), !c.Deadline.IsZero()
	if !isStated {
		timeout = q.presumed
	}
	if q.env.NoLoadControl || !isStated && q.presumed == 0 {
		return false
	}

	waited, mayWait := q.env.Since(c.ArrivedAt), timeout-q.latency
	isAtRisk := waited+safetyDeviations*q.deviation+transitTime > mayWait
	// The responses during its wait show how fast the queue moves.
	wouldWait := float64(waited) * float64(q.waiting) / float64(1+q.responses-c.ResponsesBefore)
	return waited > mayWait || isAtRisk && wouldWait > float64(mayWait)
}

// AppendNext pops up to n calls, and appends them to calls.
func (q *Queue) AppendNext(calls []*call.Call, n int) []*call.Call {
	// If all fit, there is nothing to choose. This also keeps the capacity.
	if len(q.passed) == 0 && len(q.fresh) <= n {
		for _, c := range q.fresh {
			if c.Waiting {
				q.admit(c)
				calls = append(calls, c)
			}
		}
		clear(q.fresh)
		q.fresh = q.fresh[:0]
	}

	for ; n > 0 && q.waiting > 0; n-- {
		calls = append(calls, q.Pop())
	}
	return calls
}

// Oldest returns the call that has waited longest, or nil.
func (q *Queue) Oldest() *call.Call {
	for _, calls := range []*[]*call.Call{&q.passed, &q.fresh} {
		for len(*calls) > 0 {
			if c := (*calls)[0]; c.Waiting {
				return c
			}
			popFirst(calls)
		}
	}
	return nil
}

// ObserveResponse takes a call that had left, and no longer uses capacity.
func (q *Queue) ObserveResponse(c *call.Call) {
	q.responses++
	difference := q.env.Since(c.AdmittedAt) - q.latency
	weight := min(max(1.0/latencySamples, float64(q.env.Since(q.respondedAt))/float64(latencyMemory)), 1)
	q.latency += time.Duration(weight * float64(difference))
	q.deviation += time.Duration(weight * float64(difference.Abs()-q.deviation))
	q.respondedAt = q.env.Now
}

// Cancel takes a call whose caller has given up, whether or not it is in the queue.
func (q *Queue) Cancel(c *call.Call) {
	timeout := q.env.Since(c.ArrivedAt)
	renews := c.AdmittedAt.After(q.presumedUntil)
	// One patient caller must not leave the others unprotected for as long as it has waited.
	shortens := !c.AdmittedAt.IsZero() && timeout < q.presumed
	if c.Deadline.IsZero() && (renews || shortens) {
		q.presumed, q.presumedUntil = timeout, q.env.Now.Add(timeout)
	}

	if c.Waiting {
		c.Waiting = false
		q.waiting--
	}
	if q.Len() > 2*q.waiting {
		q.passed = slices.DeleteFunc(q.passed, isOver)
		q.fresh = slices.DeleteFunc(q.fresh, isOver)
	}
}

// Len counts the entries, including canceled ones that have not been swept yet.
func (q *Queue) Len() int { return len(q.passed) + len(q.fresh) }

// Drain removes and returns all calls.
func (q *Queue) Drain() []*call.Call {
	calls := slices.DeleteFunc(append(q.passed, q.fresh...), isOver)
	for _, c := range calls {
		c.Waiting = false
	}
	q.passed, q.fresh, q.waiting = nil, nil, 0
	return calls
}

func isOver(c *call.Call) bool { return !c.Waiting }

func popFirst(calls *[]*call.Call) *call.Call {
	if len(*calls) == 1 {
		return popLast(calls) // keeps the capacity
	}
	c := (*calls)[0]
	(*calls)[0] = nil
	*calls = (*calls)[1:]
	return c
}

func popLast(calls *[]*call.Call) *call.Call {
	last := len(*calls) - 1
	c := (*calls)[last]
	*calls = slices.Delete(*calls, last, last+1)
	return c
}
