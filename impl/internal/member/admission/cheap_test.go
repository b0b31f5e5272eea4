package admission

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
)

// If the leader went by the mean cost, it would propose only a few of the cheap commands that wait
// beside costly ones. The state machine would fall idle while the others miss their deadlines.
func TestCheapCommandsAreNotHeldAtTheMeanCost(t *testing.T) {
	hasRoomAfter := func(costs ...time.Duration) bool {
		env := membertest.Env()
		w := NewWindow(env)
		for i := range 20 {
			env.Now = env.Now.Add(costs[i%len(costs)])
			w.ObserveApplied(1, costs[i%len(costs)])
		}
		return NewScheduler(env, w).HasRoom([call.NumTracks]int{call.InOrder: 200}, true, 0)
	}
	require.True(t, hasRoomAfter(20*time.Microsecond, 40*ms))
	require.False(t, hasRoomAfter(20*ms))
}
