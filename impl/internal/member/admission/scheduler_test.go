package admission

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestLeaderReordersOnlyForANearDeadline(t *testing.T) {
	for name, test := range map[string]struct {
		remaining       [4]time.Duration // of commands 0 to 3, from the oldest; 0 if unknown
		urgentCost      time.Duration
		givingUp, isOff bool
		want            []uint64
	}{
		"no deadlines":         {givingUp: true, want: []uint64{0, 1, 2, 3}},
		"distant deadlines":    {remaining: [4]time.Duration{3: time.Second}, want: []uint64{0, 1, 2, 3}},
		"near ones take turns": {remaining: [4]time.Duration{2: 250 * ms, 250 * ms}, want: []uint64{2, 0, 3, 1}},
		"cheap ones go together": {remaining: [4]time.Duration{2: 250 * ms, 250 * ms}, urgentCost: ms,
			want: []uint64{2, 3, 0, 1}},
		"new ones get no turn": {remaining: [4]time.Duration{250 * ms, 250 * ms}, want: []uint64{0, 1, 2, 3}},
		"all are near":         {remaining: [4]time.Duration{ms, ms, ms, ms}, want: []uint64{0, 1, 2, 3}},
		"nobody has given up":  {remaining: [4]time.Duration{ms, ms}, want: []uint64{0, 1, 2, 3}},
		"callers give up":      {remaining: [4]time.Duration{ms, ms}, givingUp: true, want: []uint64{2, 3, 1, 0}},
		"an outdated deadline": {remaining: [4]time.Duration{-time.Hour}, givingUp: true, want: []uint64{0, 1, 2, 3}},
		"no control":           {remaining: [4]time.Duration{3: ms}, isOff: true, want: []uint64{0, 1, 2, 3}},
	} {
		env := membertest.Env()
		env.NoLoadControl = test.isOff
		s := NewScheduler(env, NewWindow(env))
		s.forecast.latency.mean = 100 * ms
		s.forecast.least.add(100*ms, env.Now)
		s.costs[call.InOrder].add(1, 20*ms)
		s.costs[call.Urgent].add(1, cmp.Or(test.urgentCost, 20*ms))
		s.turn.spent = 20 * ms
		if test.givingUp {
			s.ObserveCancel(&call.Call{AdmittedAt: env.Now, DueAt: env.Now})
		}

		var queue []*call.Call
		for i, remaining := range test.remaining {
			c := &call.Call{ID: uint64(i), From: paxos.NodeID(i), AdmittedAt: env.Now.Add(time.Duration(i-700) * ms)}
			if remaining != 0 {
				c.DueAt = env.Now.Add(remaining)
			}
			queue = append(queue, c)
		}
		s.Reorder(queue)
		require.Equal(t, test.want, []uint64{queue[0].ID, queue[1].ID, queue[2].ID, queue[3].ID}, name)
	}
}

func TestOnlyALastingSurplusNeedsTheMargin(t *testing.T) {
	env := membertest.Env()
	s := NewScheduler(env, NewWindow(env))
	// pass lets two seconds go by. The counts are for each tenth of a second.
	pass := func(arrivals, responses int, givingUp bool) {
		for range 20 {
			env.Now = env.Now.Add(100 * ms)
			for range arrivals {
				s.ObserveArrival(new(call.Call))
			}
			for range responses {
				s.ObserveResponse(&call.Call{Stage: call.Sent, ForwardedAt: env.Now.Add(-100 * ms)})
			}
			if givingUp {
				s.ObserveCancel(&call.Call{AdmittedAt: env.Now.Add(-time.Second), DueAt: env.Now})
			}
			s.Reorder(nil)
		}
	}
	isPassedOver := func() bool {
		c := &call.Call{AdmittedAt: env.Now.Add(-820 * ms), DueAt: env.Now.Add(180 * ms),
			ResponsesBefore: s.forecast.responses - 50}
		return s.isTooLate(c, 200)
	}

	pass(10, 10, true)
	require.False(t, isPassedOver(), "the queue is long, but does not grow")
	pass(5000, 5000, false)
	pass(20, 10, true)
	require.True(t, isPassedOver())
}
