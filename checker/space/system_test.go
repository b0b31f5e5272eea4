package space

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// counter is a node that counts up to a number, and does what a test plants at the end.
type counter struct {
	most int
	end  func()
}

func (counter) Nodes() int                           { return 1 }
func (counter) Start(int) Step                       { return Step{Local: spoken(0)} }
func (counter) Receive(Local, *Message) (Step, bool) { return Step{}, false }

func (c counter) Choices(_ int, l Local) []Choice {
	n := l.(spoken)
	if int(n) < c.most {
		return []Choice{{Action: "counts", Step: Step{Local: n + 1}}}
	}
	if c.end != nil {
		c.end()
	}
	return nil
}

// A panic is a finding, with the steps that lead there and the line that it is in.
func TestPanics(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		p := counter{2, func() { panic("planted") }}
		out := explored(t, System{Name: "panics", Protocol: p, Once: once}, Options{})
		require.Contains(t, out.Violation, "panic: planted\n  in space.TestPanics")
		require.Contains(t, out.Violation, "(space/system_test.go:")
		require.Equal(t, []string{"N1 counts", "N1 counts", "N1 takes a step of its own"}, out.Path)
	})
}

// twins are two counters that are compared.
type twins struct{ counter }

func (twins) Nodes() int { return 2 }

func TestAnInvariantThatPanics(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		s := System{Name: "pair", Protocol: twins{counter{most: 1}}, Once: once}
		s.Pair = func(a, b Local) error {
			if a == b && a == spoken(1) {
				panic("planted")
			}
			return nil
		}
		out := explored(t, s, Options{})
		require.Contains(t, out.Violation, "panic: planted")
		require.Len(t, out.Path, 2)
	})
}

// mortal is a counter whose steps are crashes.
type mortal struct{ counter }

func (m mortal) Choices(n int, l Local) []Choice {
	choices := m.counter.Choices(n, l)
	for i := range choices {
		choices[i].Crash = true
	}
	return choices
}

func TestCrashesAreCounted(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		out := explored(t, System{Name: "mortal", Protocol: mortal{counter{most: 5}}, Once: once, Crashes: 2},
			Options{})
		require.Equal(t, 3, out.States)
	})
}

// sick has a state that is wrong in itself, whatever other nodes are in.
type sick struct{ counter }

func (sick) CheckStep(int, Local, Local, bool) error { return nil }
func (sick) CheckPair(View, View) error              { return nil }
func (sick) Supports(View, View) uint64              { return 0 }
func (sick) Sometimes() map[string]bool              { return nil }
func (sick) Obligations() uint64                     { return 0 }
func (sick) Name(int) string                         { return "" }
func (sick) Waiting() bool                           { return false }

func (s sick) View(_ int, l Local, _ []*Message) (View, error) {
	if l == spoken(2) {
		return nil, errors.New("planted")
	}
	return s, nil
}

func TestAStateThatIsWrongAlone(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		out := explored(t, System{Name: "sick", Protocol: sick{counter{most: 5}}, Once: once},
			Options{})
		require.Contains(t, out.Violation, "planted")
		require.Len(t, out.Path, 2)
	})
}

// A step that does not return is a finding.
func TestAStepThatDoesNotReturn(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		over := new(atomic.Bool)
		t.Cleanup(func() { over.Store(true) })
		p := counter{2, func() {
			for !over.Load() {
			}
		}}
		s := System{Name: "hangs", Protocol: p, Once: once, stepTimeout: 20 * time.Millisecond}
		out := explored(t, s, Options{})
		require.Contains(t, out.Violation, "Termination: a step has not returned after 0.")
		require.Len(t, out.Path, 3)
		require.True(t, out.Taken[2].Hangs())
	})
}

// Where each depth takes no time, there is progress all the same, and it is saved where
// the exploration is.
func TestThinLayers(t *testing.T) {
	s := System{Name: "thin", Protocol: counter{most: 1000}}
	search := s.newSearch(Options{}, 1)
	search.reportEvery = time.Nanosecond
	lines := 0
	search.progress = func() { lines++ }
	require.NoError(t, search.run(t.Context(), false))
	require.Greater(t, lines, 500)
}

// Limits end an exploration, and the report names them.
func TestLimits(t *testing.T) {
	s := System{Name: "thin", Protocol: counter{most: 1 << 40}}
	for want, o := range map[string]Options{
		"the limit of states": {MaxStates: 1000}, "the limit of memory": {MaxMemory: 1},
		"the limit of time": {MaxTime: time.Millisecond},
	} {
		var report strings.Builder
		out, err := s.Explore(t.Context(), &report, o)
		require.NoError(t, err)
		require.False(t, out.Complete)
		require.Equal(t, want, out.Stopped)
		require.Contains(t, report.String(), "not complete: "+want+" ended it")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	out, err := s.Explore(ctx, io.Discard, Options{})
	require.NoError(t, err)
	require.Equal(t, "an interrupt", out.Stopped)
}
