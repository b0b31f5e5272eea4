package admission

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
)

// Otherwise the cheap commands that arrive during a costly one lose a round trip after it.
func TestLeaderKeepsProposingDuringALongCall(t *testing.T) {
	env := membertest.Env()
	w := NewWindow(env)
	w.ObserveApplied(100, 100*ms)
	s, inFlight := NewScheduler(env, w), [call.NumTracks]int{call.InOrder: 500}

	require.False(t, s.HasRoom(inFlight, true, 0))
	require.True(t, s.HasRoom(inFlight, true, time.Second))
}
