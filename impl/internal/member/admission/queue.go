package admission

import (
	"slices"
	"sort"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
)

// A Queue holds calls until there is capacity for them, and releases them in the order of their
// arrival. The exception is a call whose caller will probably give up before the response. Such a
// call is passed over: it leaves only if its prospects improve, or all waiting calls are late. See
// rules 1 to 3 in doc.go.
//
// Invariants:
//   - passed and then fresh list the calls in the order of their arrival.
//   - waiting counts the entries whose call is Waiting. The others are canceled calls, which Cancel
//     removes once they are the majority.
type Queue struct {
	env           *base.Env
	passed, fresh []*call.Call // the calls that were passed over, and the rest
	waiting       int

	forecast forecast  // how long a call takes after it leaves
	patience patience  // how long callers wait before they hang up
	reviewAt time.Time // when passed must be looked at again, or zero
}

// NewQueue returns an empty Queue. It needs only the clock of env.
func NewQueue(env *base.Env) *Queue { return &Queue{env: env} }

// ObserveArrival dates a new call, whether or not it has to wait.
func (q *Queue) ObserveArrival(c *call.Call) {
	c.ArrivedAt, c.ResponsesBefore = q.env.Now, q.forecast.responses
}

// Push adds a call, at the place that its arrival gives it.
func (q *Queue) Push(c *call.Call) {
	c.Stage = call.Waiting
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
	c.Stage, c.AdmittedAt = call.Admitted, q.env.Now
	q.waiting--
}

func (q *Queue) next() *call.Call {
	// A call may have been passed over because its caller was presumed to hang up early. The caller
	// may have waited longer than that by now, or the presumption may have ended.
	if !q.reviewAt.IsZero() && q.env.Now.After(q.reviewAt) {
		q.reviewAt = time.Time{}
		if len(q.passed) > 0 {
			q.passed, q.fresh = nil, append(q.passed, q.fresh...)
		}
	}
	if q.reviewAt.IsZero() && q.patience.isPresumed(q.env.Now) {
		q.reviewAt = q.env.Now.Add(transitTime)
	}

	// The latency or the queue may have shrunk since these were passed over.
	for n := len(q.passed); n > 0 && (isOver(q.passed[n-1]) || !q.isTooLate(q.passed[n-1])); n-- {
		if c := popLast(&q.passed); c.Stage == call.Waiting {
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
	timeout, ok := q.TimeoutOf(c)
	waited, latency := q.env.Since(c.ArrivedAt), q.forecast.latency.mean
	return ok && !q.env.NoLoadControl && q.forecast.isTooLate(c, waited, timeout, latency, q.waiting)
}

// TimeoutOf returns how long after its arrival a caller is expected to give up, if at all.
func (q *Queue) TimeoutOf(c *call.Call) (timeout time.Duration, ok bool) {
	if !c.Deadline.IsZero() {
		timeout, ok = c.Deadline.Sub(c.ArrivedAt), true
	}
	p := &q.patience
	if ok && q.env.Since(c.ArrivedAt) > p.longestWithin(timeout) {
		return timeout, true
	}
	if p.isPresumed(q.env.Now) && q.env.Since(c.ArrivedAt) <= p.longest() && (!ok || p.timeout() < timeout) {
		return p.timeout(), true
	}
	return timeout, ok
}

// AppendNext pops up to n calls, and appends them to calls.
func (q *Queue) AppendNext(calls []*call.Call, n int) []*call.Call {
	// If all fit, there is nothing to choose. This also keeps the capacity.
	if len(q.passed) == 0 && len(q.fresh) <= n {
		for _, c := range q.fresh {
			if c.Stage == call.Waiting {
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
			if c := (*calls)[0]; c.Stage == call.Waiting {
				return c
			}
			popFirst(calls)
		}
	}
	return nil
}

// ObserveResponse takes a call that had left, and no longer uses capacity.
func (q *Queue) ObserveResponse(c *call.Call) {
	q.forecast.observeResponse(c.AdmittedAt, q.env.Now)
	if !c.Abandoned {
		q.patience.observeServed(q.env.Since(c.ArrivedAt))
	}
}

// Cancel takes a call whose caller has given up, whether or not it is in the queue. If it is,
// the call ends.
func (q *Queue) Cancel(c *call.Call) {
	c.Abandoned = true
	if c.Deadline.IsZero() || c.Deadline.Sub(q.env.Now) > transitTime {
		q.patience.observeHangUp(q.env.Since(c.ArrivedAt), q.env.Now)
	}

	if c.Stage == call.Waiting {
		c.Stage = call.Ended
		q.waiting--
	}
	if q.Len() > 2*q.waiting {
		q.passed = slices.DeleteFunc(q.passed, isOver)
		q.fresh = slices.DeleteFunc(q.fresh, isOver)
	}
}

// Len counts the entries, including canceled ones that have not been swept yet.
func (q *Queue) Len() int { return len(q.passed) + len(q.fresh) }

// Drain removes and returns all calls, which are then Admitted.
func (q *Queue) Drain() []*call.Call {
	calls := slices.DeleteFunc(append(q.passed, q.fresh...), isOver)
	for _, c := range calls {
		c.Stage = call.Admitted
	}
	q.passed, q.fresh, q.waiting = nil, nil, 0
	return calls
}

func isOver(c *call.Call) bool { return c.Stage != call.Waiting }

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
