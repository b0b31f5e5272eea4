package recorded_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/playground/recorded"
	"multipaxos/checker/tracepage/narrate"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// A transcript has the sentences of the steps that have an effect. It is a [scenario.Observer].
type transcript struct {
	narrator  narrate.Narrator
	sentences []string
	number    uint64 // that of the current event in the simulated run
}

func (*transcript) Begin(trace.Header)    {}
func (*transcript) Move(string)           {}
func (*transcript) Violation(_, _ string) {}

func (t *transcript) Event(e *trace.Event, _ []paxos.Alarm) {
	if text := t.narrator.Describe(e); len(e.Sent)+len(e.Writes)+len(e.Answers) > 0 {
		t.sentences = append(t.sentences, fmt.Sprint(t.number, text, len(e.Sent), len(e.Writes)))
	}
}

// simulate records a short soak run or, for an odd seed, a walk.
func simulate(t *testing.T, seed uint64, traceTo io.Writer) *runs.Outcome {
	if seed%2 == 0 {
		s := runs.SoakSimulation(seed)
		s.Operations = 12
		o, err := s.Do(traceTo)
		require.NoError(t, err)
		return o
	}
	o, err := episode.Walk{Seed: seed}.AsRun().Do(nil)
	require.NoError(t, err)
	o, err = o.Do(traceTo)
	require.NoError(t, err)
	return o
}

// Whatever faults a simulated run has, its moves make the nodes take the same steps, under the
// same numbers.
func TestMovesRepeatSimulatedRun(t *testing.T) {
	seeds := 60
	if !testenv.AtLeast(testenv.CI) {
		seeds = 1
	}
	played, verbs := 0, map[string]int{}
	for seed := range seeds {
		var text bytes.Buffer
		o := simulate(t, uint64(seed), &text)
		open := func() *trace.Reader {
			r, err := trace.Read(bytes.NewReader(text.Bytes()), "trace")
			require.NoError(t, err)
			return r
		}
		moves, events, err := recorded.FromTrace(open(), o.History)
		if err != nil {
			require.Regexp(t, "more than 5000 steps|a learner gets a copy|draws at most", err.Error())
			continue
		}

		var want, got transcript
		for r := open(); ; {
			e, err := r.Next()
			if err != nil {
				break
			}
			want.number = e.Seq
			want.Event(&e, nil)
		}
		var w scenario.World
		w.Observe(&got)
		for i, move := range moves {
			got.number = events[i]
			require.NoError(t, w.Command("quietly "+move), "seed %d: %s", seed, move)
			verbs[strings.Fields(move)[0]]++
		}
		require.Equal(t, want.sentences, got.sentences, "seed %d", seed)
		played++
	}
	t.Logf("played %d of %d runs, with %v", played, seeds, verbs)
	require.Greater(t, played, seeds/2)
}
