package space

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// letters is a node that sends a client one letter in each step, so histories outnumber its states.
type letters struct{ most int }

type number int

func (s number) Key() string { return fmt.Sprint(int(s)) }

func (letters) Nodes() int                           { return 1 }
func (letters) Start(int) Step                       { return Step{Local: number(0)} }
func (letters) Receive(Local, *Message) (Step, bool) { return Step{}, false }

func (l letters) Choices(_ int, from Local) (list []Choice) {
	for _, letter := range []string{"a", "b"} {
		if s := from.(number); int(s) < l.most {
			list = append(list, Choice{Action: "says " + letter,
				Step: Step{Local: s + 1, Events: []Event{{Answer: letter}}}})
		}
	}
	return list
}

func (letters) Record(history string, events []Event) (string, error) {
	if history += events[0].Answer; strings.HasSuffix(history, "bab") {
		return history, errors.New("a client heard " + history)
	}
	return history, nil
}

// unchecked records the same histories, but accepts them all.
type unchecked struct{ letters }

func (unchecked) Record(history string, events []Event) (string, error) {
	return history + events[0].Answer, nil
}

// bothNetworks runs a test on the default network and with Once.
func bothNetworks(t *testing.T, test func(t *testing.T, once bool)) {
	for _, once := range []bool{false, true} {
		t.Run(fmt.Sprintf("once=%t", once), func(t *testing.T) { test(t, once) })
	}
}

// mustExplore explores a system, and shows the report if the test fails.
func mustExplore(t *testing.T, s System, o Options) Outcome {
	t.Helper()
	out, err := s.Explore(t.Context(), t.Output(), o)
	require.NoError(t, err)
	return out
}

func TestCounterexampleIncludesFailingEvent(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		out := mustExplore(t, System{Name: "letters", Protocol: letters{5}, Once: once}, Options{})
		require.Contains(t, out.Violation, "a client heard bab")
		require.Equal(t, []string{"N1 says b", "N1 says a", "N1 says b"}, out.Path)
	})
}

func TestStatesWidenForManyHistories(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		const steps = 16 // 131,071 histories: 16 bits hold 65,536
		out := mustExplore(t, System{Name: "letters", Protocol: unchecked{letters{steps}}, Once: once}, Options{})
		require.Equal(t, 1<<(steps+1)-1, out.States)
	})
}

// exploreInPieces stops after each piece of this many states, and resumes from the checkpoint.
func exploreInPieces(t *testing.T, s System, o Options, piece int) (out Outcome) {
	o.Checkpoint = filepath.Join(t.TempDir(), "checkpoint")
	pieces := 0
	for ; !out.Complete && out.Violation == ""; pieces++ {
		o.MaxStates += piece
		out = mustExplore(t, s, o)
		o.Resume = true
	}
	require.Greater(t, pieces, 2)
	return out
}

// If the states of a checkpoint turn out too narrow, the search restarts and reuses the file.
func TestResumeNarrowStates(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		const steps = 16
		s := System{Name: "letters", Protocol: unchecked{letters{steps}}, Once: once}
		require.Equal(t, 1<<(steps+1)-1, exploreInPieces(t, s, Options{}, 30_000).States)
	})
}

// A search that is resumed many times has the same result as an uninterrupted one.
func TestResumedSearchFindsSameStates(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		out := exploreInPieces(t, System{Name: "letters", Protocol: unchecked{letters{10}}, Once: once},
			Options{Chunk: 16}, 200)
		require.Equal(t, 1<<11-1, out.States)
		out = exploreInPieces(t, System{Name: "letters", Protocol: letters{8}, Once: once}, Options{Chunk: 1}, 1)
		require.Equal(t, []string{"N1 says b", "N1 says a", "N1 says b"}, out.Path)
	})
	s := System{Name: "register", Protocol: &register{2}, Once: true}
	for _, workers := range []int{1, 2} {
		require.Equal(t, 16_668, exploreInPieces(t, s, Options{Chunk: 64, Workers: workers}, 3000).States)
	}
}
