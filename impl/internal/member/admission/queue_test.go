package admission

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"
	"weak"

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
		"no deadlines":                 {want: []int{900, 820, 450, 100}},
		"ample deadlines":              {timeout: 2000 * ms, want: []int{900, 820, 450, 100}},
		"tight deadlines":              {timeout: 1000 * ms, want: []int{450, 100, 820, 900}},
		"no time for the way back":     {timeout: 1110 * ms, want: []int{450, 100, 820, 900}},
		"the queue moves fast enough":  {timeout: 1000 * ms, responses: 4, want: []int{820, 450, 100, 900}},
		"callers hang up":              {hungUpAfter: 1000 * ms, want: []int{450, 100, 820, 900}},
		"that was long ago":            {hungUpAfter: 1000 * ms, ago: 2 * hangUpMemory, want: []int{900, 820, 450, 100}},
		"they do so before a deadline": {hungUpAfter: 1000 * ms, timeout: time.Hour, want: []int{450, 100, 820, 900}},
		"some calls outlast them":      {hungUpAfter: 500 * ms, want: []int{900, 820, 100, 450}},
	} {
		q := NewQueue(membertest.Env())
		q.forecast.latency = average{160 * ms, 10 * ms}
		if test.hungUpAfter != 0 {
			hangUp(q, minHangUps, test.hungUpAfter, test.timeout)
		}
		q.env.Now = q.env.Now.Add(test.ago)
		for _, age := range []time.Duration{820, 100, 900, 450} {
			push(q, age*ms, test.timeout)
		}
		q.forecast.responses += test.responses
		require.Equal(t, test.want, popAges(q), name)
	}
}

func hangUp(q *Queue, callers int, after, timeout time.Duration) {
	for range callers {
		q.Cancel(push(q, after, timeout))
	}
}

func TestOnlyCommonHangUpsArePresumedOfOthers(t *testing.T) {
	q := NewQueue(membertest.Env())
	hangUp(q, 100, 990*ms, time.Second)
	require.False(t, q.patience.isPresumed(q.env.Now), "they have left at their deadline")
	hangUp(q, minHangUps-1, 200*ms, 0)
	require.False(t, q.patience.isPresumed(q.env.Now))
	hangUp(q, 1, 200*ms, 0)
	require.True(t, q.patience.isPresumed(q.env.Now))

	for _, waited := range []time.Duration{100 * ms, 300 * ms} {
		push(q, waited, 0)
		q.ObserveResponse(q.Pop())
		require.Equal(t, waited < 200*ms, q.patience.isPresumed(q.env.Now))
	}
}

// The canceled copies of hedged calls look like hang-ups, and some of them come late.
func TestPresumptionEndsInTimeForAStatedDeadline(t *testing.T) {
	isPresumed := func(q *Queue, age, stated time.Duration) bool {
		timeout, _ := q.TimeoutOf(push(q, age, stated))
		return timeout != stated
	}
	q := NewQueue(membertest.Env())
	for range 4 {
		hangUp(q, 1, 500*ms, 0)
		hangUp(q, 3, 20*ms, 0)
	}
	require.True(t, isPresumed(q, 100*ms, 500*ms))
	require.False(t, isPresumed(q, 350*ms, 500*ms))
	require.True(t, isPresumed(q, 350*ms, time.Minute))
	require.True(t, isPresumed(q, 350*ms, 0))

	q = NewQueue(membertest.Env())
	hangUp(q, minHangUps, 2000*ms, 3000*ms)
	require.True(t, isPresumed(q, 1900*ms, 3000*ms), "this caller is about to hang up like the others")
}

func TestPassedCallReturnsWhenItOutlastsTheHangUps(t *testing.T) {
	q := NewQueue(membertest.Env())
	q.forecast.latency.mean = 500 * ms
	hangUp(q, minHangUps, time.Second, 0)
	patient := push(q, 900*ms, 0)
	push(q, 600*ms, 0)
	require.Same(t, push(q, 0, 0), q.Pop())

	q.env.Now = q.env.Now.Add(200 * ms)
	push(q, 0, 0)
	require.Same(t, patient, q.Pop())
}

// A query returns to its queue if the applier has had no time for it.
func TestReturnedCallIsNotHiddenBehindLateOnes(t *testing.T) {
	q := NewQueue(membertest.Env())
	q.forecast.latency.mean = 500 * ms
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
		require.True(t, c.Abandoned)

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
	q.Cancel(rest[0])
	require.Zero(t, q.Len())
	require.Same(t, push(q, 0, 0), q.Pop())
	require.Nil(t, q.Pop())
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
	require.Greater(t, q.forecast.latency.mean, 300*ms)
}

// observeLatency completes a batch of calls.
func observeLatency(q *Queue, calls int, latency time.Duration) {
	for range calls {
		q.ObserveResponse(&call.Call{ArrivedAt: q.env.Now.Add(-latency), AdmittedAt: q.env.Now.Add(-latency)})
	}
}

// passOver returns a queue that has passed over n calls, and those calls.
func passOver(t *testing.T, n int) (q *Queue, late []*call.Call) {
	q = NewQueue(membertest.Env())
	observeLatency(q, 1000, 5*time.Second)
	for range n {
		late = append(late, push(q, ms, time.Second))
	}
	require.Same(t, push(q, 0, 0), q.Pop())
	return q, late
}

func TestPassedCallReturnsWhenItsReasonEnds(t *testing.T) {
	for name, end := range map[string]func(*Queue){
		"the latency falls": func(q *Queue) { observeLatency(q, 1000, ms) },
		"no control":        func(q *Queue) { q.env.NoLoadControl = true },
	} {
		q, late := passOver(t, 1)
		end(q)
		push(q, 0, 0)
		require.Same(t, late[0], q.Pop(), name)
	}
}

func TestCanceledCallsAreNeitherServedNorKeptAfterBeingPassedOver(t *testing.T) {
	q, late := passOver(t, 100)
	q.Cancel(late[0])
	q.Cancel(late[99])
	require.Same(t, late[1], q.Oldest())
	require.Same(t, late[98], q.Pop())
	for _, c := range late {
		q.Cancel(c)
	}
	require.Less(t, q.Len(), 50)
	require.Nil(t, q.Oldest())
}

// Rule 2. A pool of workers has a long queue that does not grow.
func TestQueueThatKeepsMovingNeedsNoMargin(t *testing.T) {
	q := NewQueue(membertest.Env())
	oldest := push(q, 980*ms, time.Second)
	for range 10 {
		push(q, 0, time.Second)
	}
	observeLatency(q, 100, ms)
	require.Same(t, oldest, q.Pop())
}

// Rule 3. Callers who have long gone must not decide for today's.
func TestPresumptionFollowsTheCurrentCallers(t *testing.T) {
	for name, forget := range map[string]func(*Queue){
		"outlasted": func(q *Queue) { observeLatency(q, 1000, time.Minute) },
		"long ago":  func(q *Queue) { q.env.Now = q.env.Now.Add(time.Hour) },
	} {
		q := NewQueue(membertest.Env())
		hangUp(q, 100, 30*time.Second, 0)
		forget(q)
		hangUp(q, 12, time.Second, 0)
		for _, stated := range []time.Duration{time.Hour, 200 * ms} {
			timeout, _ := q.TimeoutOf(push(q, 0, stated))
			require.InEpsilon(t, min(stated, time.Second), timeout, 0.5, name)
		}
	}
}

// Rule 3. A wrong presumption delays a call only once, however busy the queue is.
func TestBusyQueueReviewsThePassedCalls(t *testing.T) {
	q := NewQueue(membertest.Env())
	observeLatency(q, 1000, 500*ms)
	hangUp(q, 100, time.Second, 0)
	patient := push(q, 900*ms, 0)
	push(q, 600*ms, 700*ms)
	for range 500 {
		push(q, 0, 0)
		q.Pop()
		q.env.Now = q.env.Now.Add(5 * ms)
	}
	require.Equal(t, call.Admitted, patient.Stage)
}

func TestCallsThatLeftTogetherCountWithTheirOwnLatencies(t *testing.T) {
	q := NewQueue(membertest.Env())
	observeLatency(q, 1, 0)
	q.env.Now = q.env.Now.Add(5 * time.Second)
	observeLatency(q, 1000, 5*time.Second)
	push(q, ms, time.Second)
	require.Same(t, push(q, 0, 0), q.Pop())
}

// An overloaded member must not spend its time on the calls that it cannot serve.
func TestPassedCallsAreNotCopiedForEachCallThatLeaves(t *testing.T) {
	for hangUps, interval := range map[int]time.Duration{0: time.Second, 100: 3 * ms} {
		allocations := func(passed int) float64 {
			q, _ := passOver(t, passed)
			hangUp(q, hangUps, time.Minute, 0)
			return testing.AllocsPerRun(200, func() {
				q.env.Now = q.env.Now.Add(interval)
				push(q, 0, 0)
				q.Pop()
			})
		}
		require.LessOrEqual(t, allocations(1000), allocations(0)+2, "%d hang-ups", hangUps)
	}
}

func TestQueueDoesNotKeepACallThatHasLeft(t *testing.T) {
	for _, leaving := range []int{1, 2} {
		q := NewQueue(membertest.Env())
		first := weak.Make(push(q, ms, 0))
		push(q, 0, 0)
		q.AppendNext(nil, leaving)
		runtime.GC()
		require.Nil(t, first.Value())
		require.Len(t, q.Drain(), 2-leaving)
	}
}
