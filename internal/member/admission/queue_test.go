package admission

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/member/call"
	"multipaxos/internal/member/membertest"
)

const ms = time.Millisecond

func pushAged(q *Queue, age time.Duration) *call.Call {
	c := &call.Call{Pending: true, ArrivedAt: q.env.Now.Add(-age)}
	q.Push(c)
	return c
}

func cancel(q *Queue, c *call.Call) {
	c.Pending = false
	q.ObserveCancel(c)
}

func TestOrderFollowsThePatienceOfCallers(t *testing.T) {
	for name, test := range map[string]struct {
		canceledAt, ago time.Duration
		want            []time.Duration
	}{
		"nobody has given up":      {0, 0, []time.Duration{2000, 900, 450, 300, 100}},
		"one has at once":          {5 * ms, 0, []time.Duration{2000, 900, 450, 300, 100}},
		"one has after a second":   {time.Second, 0, []time.Duration{2000, 300, 100, 450, 900}},
		"that was two periods ago": {time.Second, 2 * time.Second, []time.Duration{2000, 900, 450, 300, 100}},
	} {
		q := NewQueue(membertest.Env())
		if test.canceledAt != 0 {
			cancel(q, pushAged(q, test.canceledAt))
		}
		q.env.Now = q.env.Now.Add(test.ago)
		for _, age := range []time.Duration{900, 100, 2000, 300, 450} {
			pushAged(q, age*ms)
		}

		var got []time.Duration
		for c := q.Pop(100 * ms); c != nil; c = q.Pop(100 * ms) {
			got = append(got, q.env.Since(c.ArrivedAt)/ms)
		}
		require.Equal(t, test.want, got, name)
	}
}

func TestEachCallLeavesOnceUnlessItIsCanceled(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	q := NewQueue(membertest.Env())
	var all []*call.Call
	waiting := map[*call.Call]bool{}
	for range 5000 {
		q.env.Now = q.env.Now.Add(10 * ms)
		c := pushAged(q, time.Duration(random.IntN(100))*ms)
		all, waiting[c] = append(all, c), true

		if c := all[max(0, len(all)-1-random.IntN(50))]; waiting[c] {
			cancel(q, c)
			delete(waiting, c)
			require.LessOrEqual(t, q.Len(), 2*len(waiting))
		}
		if len(waiting) > 0 && random.IntN(2) == 0 {
			c := q.Pop(50 * ms)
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
