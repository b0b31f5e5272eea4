package member

import (
	"runtime"
	"strings"
	"testing"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// A repeater responds with many copies of its input.
type repeater struct {
	statelessMachine
	copies int
}

func (r repeater) Apply(input string) string { return strings.Repeat(input, r.copies) }

func newRepeaters(t *testing.T, copies int) *stepper {
	s := newStepper(t, func(o *Options) { o.Machine = func() paxos.StateMachine { return repeater{copies: copies} } })
	s.serveBatch("") // opens the session
	return s
}

// serveBatch gives the leader some commands in one turn, and returns their outputs.
func (s *stepper) serveBatch(inputs ...string) (outputs []string) {
	s.onAnswer = func(output string) { outputs = append(outputs, output) }
	var calls []*Call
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
	allocatedBy := func(inputs ...string) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		s.serveBatch(inputs...)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	together := allocatedBy("a", "b", "c")
	require.Less(t, together, 3*allocatedBy("a")+size)
}
