package member

import (
	"runtime"
	"strings"
	"testing"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/paxos"
	"multipaxos/internal/system/usage"
)

// A repeater responds with many copies of its input.
type repeater struct {
	statelessMachine
	copies int
}

func (r repeater) Apply(input string) string { return strings.Repeat(input, r.copies) }

func newRepeaters(t *testing.T, copies int) *turnCluster {
	s := newTurnCluster(t, func(o *Options) {
		o.Machine = func() paxos.StateMachine { return repeater{copies: copies} }
	})
	s.serveBatch("") // opens the session
	return s
}

// serveBatch gives the leader some commands in one turn, and returns their outputs.
func (s *turnCluster) serveBatch(inputs ...string) (outputs []string) {
	s.onAnswer = func(output string) { outputs = append(outputs, output) }
	var calls []*call.Call
	for _, input := range inputs {
		calls = append(calls, s.command(2, input))
	}
	s.serve(calls...)
	s.runFor(DefaultLeaderTimeout)
	return outputs
}

// The largest outputs do not all fit in the sessions' cache.
func TestKeptOutputLetsGoOfTheOthersInItsBatch(t *testing.T) {
	inputs := []string{"a", "b", "c", "d", "e"}
	for _, size := range []int{100, 20_000, batch.MaxResponseBytes / 4} {
		s := newRepeaters(t, size)
		outputs := s.serveBatch(inputs...)
		for i, input := range inputs {
			require.Equal(t, size, strings.Count(outputs[i], input))
		}

		kept, dropped := outputs[0], weak.Make(unsafe.StringData(outputs[1]))
		clear(outputs)
		s.serveBatch("") // acknowledges the others
		runtime.GC()
		require.Nil(t, dropped.Value(), "outputs of %d bytes", size)
		runtime.KeepAlive(kept)
	}
}

func TestLargeOutputsCostNoMoreInOneBatchThanAlone(t *testing.T) {
	const size = 1 << 20
	s := newRepeaters(t, size)
	allocatedBy := func(inputs ...string) int { return usage.AllocatedBy(func() { s.serveBatch(inputs...) }) }
	together := allocatedBy("a", "b", "c")
	require.Less(t, together, 3*allocatedBy("a")+size)
}

// If a snapshot skips a batch that was decided behind a gap, only a retry finds the response. Its
// timer may expire during a job, when the sessions' copies of the outputs are out of reach.
func TestLargeOutputsAreDeliveredWhileTheStateMachineIsBusy(t *testing.T) {
	const size = 20_000
	s := newRepeaters(t, size)
	gap := s.cores[2].node.Replica.Slot
	s.post(1, 2, paxos.Propose{Slot: gap, Proposal: paxos.NoopProposal})
	s.runAlone(2, turnClusterTick)
	var want, got []string
	for _, input := range []string{"a", "b", "c"} {
		s.command(2, input)
		want = append(want, strings.Repeat(input, size))
	}
	s.turn(2, 1, 3, 2)

	// The others fill the gap while N2 is cut off.
	r := s.cores[1].node.Replica
	for rounds := 0; r.Slot <= gap+1; rounds++ {
		require.Less(t, rounds, 10_000)
		s.now = s.now.Add(turnClusterTick)
		s.turn(1, 3)
	}
	s.inboxes[2] = nil
	state := paxos.State{Machine: r.Machine.Snapshot(), Sessions: r.Sessions, Voters: r.Voters}
	s.post(1, 2, paxos.Welcome{Slot: r.Slot, State: state})
	s.turn(2)

	// The job for the next slot begins, and does not end.
	s.post(1, 2, paxos.Decision{Slot: r.Slot, Proposal: paxos.NoopProposal})
	m := s.cores[2]
	m.beginTurn(s.now, s.inboxes[2])
	require.NotNil(t, m.nextJob())
	require.NoError(t, m.endTurn())

	s.onAnswer = func(output string) { got = append(got, output) }
	s.inboxes[2] = nil
	s.runAlone(2, 2*DefaultLeaderTimeout)
	require.ElementsMatch(t, want, got)
}
