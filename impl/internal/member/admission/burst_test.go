package admission

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
)

// If cheap commands that pile up behind a costly one were held back, they would later fill the link
// all at once, and miss their deadlines.
func TestCommandsThatPileUpSlowlyAreNoBurst(t *testing.T) {
	const commands = 1000
	proposed := func(gap time.Duration) int {
		env := membertest.Env()
		s := NewScheduler(env, NewWindow(env))
		var inFlight [call.NumTracks]int
		for ; inFlight[call.InOrder] < commands && s.HasRoom(inFlight, false, 0); inFlight[call.InOrder]++ {
			c := new(call.Call)
			s.ObserveArrival(c)
			s.ObserveProposal(c)
			env.Now = env.Now.Add(gap)
		}
		return inFlight[call.InOrder]
	}
	require.Equal(t, commands, proposed(5*ms))
	require.Less(t, proposed(0), commands)
}
