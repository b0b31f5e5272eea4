package timers

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// A bootstrapping node sets no timer while it waits for others to join.
func TestEmptyTimerQueueLetsTheLoopSleep(t *testing.T) {
	s := New(membertest.Env(), 1, 2)
	now := s.env.Now
	idle := now.Add(time.Hour)
	require.Equal(t, idle, s.NextDeadline(idle))
	s.Schedule(time.Minute, paxos.Timer{})
	require.Less(t, s.NextDeadline(idle), now.Add(2*time.Minute))
}

func TestEachTimerExpiresOnceNearItsScaledDelay(t *testing.T) {
	env := membertest.Env()
	env.Scale = 10
	q, start := New(env, 1, 2), env.Now
	q.Schedule(time.Second, paxos.Timer{})
	q.Clear() // the node that set it has been replaced

	pending := map[paxos.Timer]time.Duration{}
	for i, seconds := range []time.Duration{30, 1, 100, 3, 3, 10} {
		timer := paxos.Timer{Kind: paxos.TimerKind(i)}
		pending[timer] = env.Scaled(seconds * time.Second)
		q.Schedule(seconds*time.Second, timer)
	}
	for range len(pending) {
		_, early := q.PopExpired()
		require.False(t, early)
		require.Greater(t, q.NextDeadline(start), env.Now)
		env.Now = q.NextDeadline(start)
		timer, ok := q.PopExpired()
		require.True(t, ok)
		require.InEpsilon(t, pending[timer], env.Since(start), 0.5)
		delete(pending, timer)
	}
	_, ok := q.PopExpired()
	require.False(t, ok)
}
