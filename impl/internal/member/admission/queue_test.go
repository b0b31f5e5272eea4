package admission

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
)

const ms = time.Millisecond

// push adds a call that arrived some time ago. A timeout of 0 states no deadline.
func push(q *Queue, age, timeout time.Duration) *call.Call {
	c := new(call.Call)
	q.ObserveArrival(c)
	c.ArrivedAt = c.ArrivedAt.Add(-age)
	if timeout > 0 {
		c.Deadline = c.ArrivedAt.Add(timeout)
	}
	q.Push(c)
	return c
}

// popAges empties the queue, and returns the ages of its calls in milliseconds.
func popAges(q *Queue) (ages []int) {
	for c := q.Pop(); c != nil; c = q.Pop() {
		ages = append(ages, int(q.env.Since(c.ArrivedAt)/ms))
	}
	return ages
}

func TestOnlyACallThatMayMissItsDeadlineIsPassedOver(t *testing.T) {
	for name, test := range map[string]struct {
		timeout, hungUpAfter, ago time.Duration
		responses                 uint64 // while the calls have waited
		want                      []int
	}{
		"no deadlines":                {want: []int{900, 820, 450, 100}},
		"ample deadlines":             {timeout: 2000 * ms, want: []int{900, 820, 450, 100}},
		"tight deadlines":             {timeout: 1000 * ms, want: []int{450, 100, 820, 900}},
		"no time for the way back":    {timeout: 1110 * ms, want: []int{450, 100, 820, 900}},
		"the queue moves fast enough": {timeout: 1000 * ms, responses: 4, want: []int{820, 450, 100, 900}},
		"a caller has hung up":        {hungUpAfter: 1000 * ms, want: []int{450, 100, 820, 900}},
		"that was long ago":           {hungUpAfter: 1000 * ms, ago: 1001 * ms, want: []int{900, 820, 450, 100}},
		"the others state deadlines":  {hungUpAfter: 200 * ms, timeout: time.Hour, want: []int{900, 820, 450, 100}},
	} {
		q := NewQueue(membertest.Env())
		q.latency, q.deviation = 160*ms, 10*ms
		if test.hungUpAfter != 0 {
			push(q, test.hungUpAfter, 0)
			q.Cancel(q.Pop())
		}
		q.env.Now = q.env.Now.Add(test.ago)
		for _, age := range []time.Duration{820, 100, 900, 450} {
			push(q, age*ms, test.timeout)
		}
		q.responses += test.responses
		require.Equal(t, test.want, popAges(q), name)
	}
}

func TestOnlyAHangUpAfterLeavingIsPresumedOfOthers(t *testing.T) {
	q := NewQueue(membertest.Env())
	q.Cancel(push(q, 200*ms, 0))
	push(q, 200*ms, time.Hour)
	q.Cancel(q.Pop())
	require.Zero(t, q.presumed)

	push(q, 200*ms, 0)
	q.Cancel(q.Pop())
	push(q, 900*ms, 0)
	q.Cancel(q.Pop())
	require.Equal(t, 200*ms, q.presumed, "a call that leaves under a presumption does not renew it")

	q = NewQueue(membertest.Env())
	for _, waited := range []time.Duration{900 * ms, 200 * ms} {
		push(q, waited, 0)
		q.Cancel(q.Pop())
		require.Equal(t, waited, q.presumed, "but it shortens it")
	}
}

// A query returns to its queue if the applier has had no time for it.
func TestReturnedCallIsNotHiddenBehindLateOnes(t *testing.T) {
	q := NewQueue(membertest.Env())
	q.latency = 500 * ms
	patient := push(q, 900*ms, 0)
	push(q, 800*ms, time.Second)
	push(q, 100*ms, time.Second)
	push(q, 0, time.Second)
	require.Same(t, patient, q.AppendNext(nil, 2)[0])

	q.Push(patient)
	require.Same(t, patient, q.Pop())
}

func TestEachCallLeavesOnceUnlessItIsCanceled(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	q := NewQueue(membertest.Env())
	var all []*call.Call
	waiting := map[*call.Call]bool{}
	for range 5000 {
		q.env.Now = q.env.Now.Add(10 * ms)
		c := push(q, time.Duration(random.IntN(100))*ms, time.Duration(random.IntN(3))*100*ms)
		all, waiting[c] = append(all, c), true

		c = all[max(0, len(all)-1-random.IntN(50))]
		q.Cancel(c)
		delete(waiting, c)
		require.LessOrEqual(t, q.Len(), 2*len(waiting))

		n := random.IntN(4) / 2
		next := q.AppendNext(nil, n)
		require.Len(t, next, min(n, len(waiting)))
		for _, c := range next {
			require.True(t, waiting[c])
			delete(waiting, c)
		}
	}

	rest := q.Drain()
	require.Len(t, rest, len(waiting))
	for i := 1; i < len(rest); i++ {
		require.False(t, rest[i].ArrivedAt.Before(rest[i-1].ArrivedAt))
	}
}

func TestLatencyFollowsRareResponsesQuickly(t *testing.T) {
	q := NewQueue(membertest.Env())
	respond := func(count int, latency time.Duration) {
		for range count {
			q.env.Now = q.env.Now.Add(100 * ms)
			q.ObserveResponse(&call.Call{AdmittedAt: q.env.Now.Add(-latency)})
		}
	}
	respond(latencySamples, ms)
	respond(20, 400*ms)
	require.Greater(t, q.latency, 300*ms)
}
