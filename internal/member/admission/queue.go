package admission

import (
	"slices"
	"sort"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/call"
)

// A Queue holds calls until there is capacity for them.
//
// Under overload, the oldest call is the one that is about to be canceled. A queue that always
// served it would work at full speed, and satisfy nobody. So a Queue learns from cancellations how
// long callers wait, and passes over the calls that are unlikely to finish in that time. A call that
// gets older than all canceled ones has shown that its caller is patient.
//
// Invariants:
//   - passed and then fresh list the calls in the order of their arrival.
//   - An entry counts while Call.Pending is set. The others are swept before they are half of all.
type Queue struct {
	env           *base.Env
	passed, fresh []*call.Call
	canceled      int // since the last sweep
	patience      patience
}

// NewQueue returns an empty Queue.
func NewQueue(env *base.Env) *Queue { return &Queue{env: env} }

// Push adds a pending call, at the place that its arrival gives it.
func (q *Queue) Push(c *call.Call) {
	if n := len(q.passed); n > 0 && c.ArrivedAt.Before(q.passed[n-1].ArrivedAt) {
		q.passed = insertByArrival(q.passed, c)
	} else {
		q.fresh = insertByArrival(q.fresh, c)
	}
}

func insertByArrival(calls []*call.Call, c *call.Call) []*call.Call {
	isLater := func(i int) bool { return calls[i].ArrivedAt.After(c.ArrivedAt) }
	if len(calls) == 0 || !isLater(len(calls)-1) {
		return append(calls, c)
	}
	return slices.Insert(calls, sort.Search(len(calls), isLater), c)
}

// Pop removes and returns the call that should go next, or nil. latency is how long it will then
// take.
func (q *Queue) Pop(latency time.Duration) *call.Call {
	oldest := q.Oldest()
	if oldest == nil {
		return nil
	}

	// The margin is for deadlines that are equal, but reach the member with different delays.
	longest := q.patience.longest(q.env)
	if longest == 0 || q.env.Since(oldest.ArrivedAt) > longest+longest/8 {
		if len(q.passed) > 0 {
			return popFirst(&q.passed)
		}
		return popFirst(&q.fresh)
	}

	for len(q.fresh) > 0 {
		c := popFirst(&q.fresh)
		if c.Pending && q.env.Since(c.ArrivedAt)+latency <= q.patience.typical/2 {
			return c
		}
		q.passed = append(q.passed, c)
	}
	for { // the newest has the best chance
		if c := popLast(&q.passed); c.Pending {
			return c
		}
	}
}

// AppendNext pops up to n calls that will take no further time, and appends them to calls.
func (q *Queue) AppendNext(calls []*call.Call, n int) []*call.Call {
	// If all fit, and nobody has given up, there is nothing to choose. This also keeps the capacity.
	if len(q.passed) == 0 && len(q.fresh) <= n && q.patience.longest(q.env) == 0 {
		calls = append(calls, slices.DeleteFunc(q.fresh, isOver)...)
		clear(q.fresh)
		q.fresh = q.fresh[:0]
		return calls
	}

	for ; n > 0 && q.Oldest() != nil; n-- {
		calls = append(calls, q.Pop(0))
	}
	return calls
}

// Oldest returns the call that has waited longest, or nil.
func (q *Queue) Oldest() *call.Call {
	for _, calls := range []*[]*call.Call{&q.passed, &q.fresh} {
		for len(*calls) > 0 {
			if c := (*calls)[0]; c.Pending {
				return c
			}
			popFirst(calls)
		}
	}
	return nil
}

// ObserveCancel takes a call whose caller has given up, whether or not it is in the queue.
func (q *Queue) ObserveCancel(c *call.Call) {
	q.patience.add(q.env, q.env.Since(c.ArrivedAt))

	q.canceled++
	if 2*q.canceled > q.Len() {
		q.canceled = 0
		q.passed = slices.DeleteFunc(q.passed, isOver)
		q.fresh = slices.DeleteFunc(q.fresh, isOver)
	}
}

// Len counts the entries, including canceled ones that have not been swept yet.
func (q *Queue) Len() int { return len(q.passed) + len(q.fresh) }

// Drain removes and returns all calls.
func (q *Queue) Drain() []*call.Call {
	calls := slices.DeleteFunc(append(q.passed, q.fresh...), isOver)
	q.passed, q.fresh = nil, nil
	return calls
}

func isOver(c *call.Call) bool { return !c.Pending }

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

// patience has the ages at which calls were recently canceled. Each counts for one to two periods,
// and a period is as long as the longest of them: by then, the next caller like it has given up.
type patience struct {
	typical           time.Duration // a moving average
	current, previous time.Duration // the maximum of each period
	periodStart       time.Time
}

func (p *patience) add(env *base.Env, age time.Duration) {
	if p.longest(env) == 0 {
		*p = patience{typical: age, periodStart: env.Now}
	}
	p.typical += (age - p.typical) / 8
	p.current = max(p.current, age)
}

// longest returns the highest of the ages, or 0 if nobody has given up.
func (p *patience) longest(env *base.Env) time.Duration {
	for p.current != 0 || p.previous != 0 {
		end := p.periodStart.Add(max(p.current, p.previous, env.Scaled(paxos.LeaderTimeout)))
		if env.Now.Before(end) {
			break
		}
		p.periodStart, p.current, p.previous = end, 0, p.current
	}
	return max(p.current, p.previous)
}
