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
