package space

import (
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWalkerKnowsWhichStatesWereVisited(t *testing.T) {
	system := System{Protocol: counter{most: 100}}
	visited, err := system.Visit(t.Context(), io.Discard, Options{MaxStates: 10})
	require.NoError(t, err)
	walker, err := visited.Walker()
	require.NoError(t, err)
	for n := range 100 {
		_, isVisited := walker.Key()
		require.Equal(t, n < visited.States, isVisited, n)
		require.Equal(t, 1, walker.Choices())
		walker.Take(0)
	}
	require.Zero(t, walker.Choices())

	walker.Begin()
	path := walker.Path(rand.New(rand.NewPCG(1, 0)), 3)
	require.Len(t, path, 3)
	require.Equal(t, number(3), path[2].Local)
}

// A shortTwin is a counter that ends at 3.
type shortTwin struct{ numbers *Numbers }

func (shortTwin) Start() error { return nil }

func (s shortTwin) Worker() func([]uint32, uint32) error {
	return func(state []uint32, _ uint32) error {
		s.numbers.Lock()
		defer s.numbers.Unlock()
		local, _ := s.numbers.Extended(0, state[0])
		if s.numbers.Local(0, local).(number) > 3 {
			return errors.New("the twin ends at 3")
		}
		return nil
	}
}

func TestDifferenceFromTwinIsViolation(t *testing.T) {
	twin := func(numbers *Numbers) Twin { return shortTwin{numbers} }
	out := mustExplore(t, System{Protocol: counter{most: 3}, Twin: twin}, Options{})
	require.True(t, out.OK())
	out = mustExplore(t, System{Protocol: counter{most: 9}, Twin: twin}, Options{})
	require.Contains(t, out.Violation, "the twin ends at 3")
	require.Len(t, out.Path, 4)
}
