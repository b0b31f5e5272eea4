package space

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// counter is a node that counts up to a number, and then calls end.
type counter struct {
	most int
	end  func()
}

func (counter) Nodes() int                           { return 1 }
func (counter) Start(int) Step                       { return Step{Local: number(0)} }
func (counter) Receive(Local, *Message) (Step, bool) { return Step{}, false }

func (c counter) Choices(_ int, l Local) []Choice {
	n := l.(number)
	if int(n) < c.most {
		return []Choice{{Action: "counts", Step: Step{Local: n + 1}}}
	}
	if c.end != nil {
		c.end()
	}
	return nil
}

// A panic is a violation, reported with its counterexample and its source line.
func TestPanicIsReportedAsViolation(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		p := counter{2, func() { panic("injected") }}
		out := mustExplore(t, System{Name: "panics", Protocol: p, Once: once}, Options{})
		require.Contains(t, out.Violation, "panic: injected\n  in space.TestPanicIsReportedAsViolation")
		require.Contains(t, out.Violation, "(space/system_test.go:")
		require.Equal(t, []string{"N1 counts", "N1 counts", "N1 takes a step of its own"}, out.Path)
	})
}

// twoCounters is a pair of independent counters.
type twoCounters struct{ counter }

func (twoCounters) Nodes() int { return 2 }

func TestPanicInInvariant(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		s := System{Name: "pair", Protocol: twoCounters{counter{most: 1}}, Once: once}
		s.Pair = func(a, b Local) error {
			if a == b && a == number(1) {
				panic("injected")
			}
			return nil
		}
		out := mustExplore(t, s, Options{})
		require.Contains(t, out.Violation, "panic: injected")
		require.Len(t, out.Path, 2)
	})
}

// crashing is a counter whose steps are crashes.
type crashing struct{ counter }

func (m crashing) Choices(n int, l Local) []Choice {
	choices := m.counter.Choices(n, l)
	for i := range choices {
		choices[i].Crash = true
	}
	return choices
}

func TestCrashesAreCounted(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		out := mustExplore(t, System{Name: "crashing", Protocol: crashing{counter{most: 5}}, Once: once, Crashes: 2},
			Options{})
		require.Equal(t, 3, out.States)
	})
}

// badView is a Checker whose View rejects one state.
type badView struct{ counter }

func (badView) CheckStep(int, Local, Local, bool) error { return nil }
func (badView) CheckPair(View, View) error              { return nil }
func (badView) Supports(View, View) uint64              { return 0 }
func (badView) Sometimes() map[string]bool              { return nil }
func (badView) Obligations() uint64                     { return 0 }
func (badView) Name(int) string                         { return "" }
func (badView) Waiting() bool                           { return false }

func (s badView) View(_ int, l Local, _ []*Message) (View, error) {
	if l == number(2) {
		return nil, errors.New("injected")
	}
	return s, nil
}

func TestViewErrorIsViolation(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		out := mustExplore(t, System{Name: "badView", Protocol: badView{counter{most: 5}}, Once: once},
			Options{})
		require.Contains(t, out.Violation, "injected")
		require.Len(t, out.Path, 2)
	})
}

func TestHangingStepIsViolation(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		over := new(atomic.Bool)
		t.Cleanup(func() { over.Store(true) })
		p := counter{2, func() {
			for !over.Load() {
			}
		}}
		s := System{Name: "hangs", Protocol: p, Once: once, stepTimeout: 20 * time.Millisecond}
		out := mustExplore(t, s, Options{})
		require.Contains(t, out.Violation, "Termination: a step has not returned after ")
		require.Len(t, out.Path, 3)
		require.True(t, out.Taken[2].Hangs())
	})
}

// Progress is reported even if every depth takes less time than the ticker.
func TestProgressWithTinyFrontiers(t *testing.T) {
	s := System{Name: "thin", Protocol: counter{most: 1000}}
	search := s.newSearch(Options{}, 1)
	search.reportEvery = time.Nanosecond
	lines := 0
	search.progress = func() { lines++ }
	require.NoError(t, search.run(t.Context(), false))
	require.Greater(t, lines, 500)
}

// Limits end an exploration, and the report names them.
func TestLimitsEndExploration(t *testing.T) {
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

func TestInvalidOptions(t *testing.T) {
	conditions := map[string]func([]Local) bool{"c": func([]Local) bool { return true }}
	alone := func(int, string) bool { return false }
	for want, y := range map[string]System{
		"Live requires a Protocol that is a Checker":     {Live: true},
		"cannot be combined with Once or FIFO":           {Once: true, Alone: alone},
		"Twin cannot be combined with Once or FIFO":      {FIFO: true, Twin: func(*Numbers) Twin { return nil }},
		"cannot be combined with Eventually":             {Symmetry: &generated{}, Eventually: conditions},
		"cannot be combined with Invariant or Sometimes": {Alone: alone, Sometimes: conditions},
		"Pair requires at least two nodes":               {Pair: func(_, _ Local) error { return nil }},
		"negative number of Crashes":                     {Crashes: -1},
		"Unless cannot be combined with Once": {Once: true,
			Protocol: oneChoice{choice: Choice{Step: Step{Local: number(0)},
				Unless: func(*Message) bool { return false }}}},
		"has no Local": {Protocol: oneChoice{}},
		"nodes are numbered 0 to 0": {
			Protocol: oneChoice{choice: Choice{Step: Step{Local: number(0), Sent: []Message{{To: 1}}}}}},
	} {
		if y.Protocol == nil {
			y.Protocol = counter{most: 1}
		}
		out, err := y.Explore(t.Context(), io.Discard, Options{})
		require.ErrorContains(t, err, want)
		require.False(t, out.Complete)
		require.Empty(t, out.Violation)
	}
}

// oneChoice is a node that always has the same choice.
type oneChoice struct {
	counter
	choice Choice
}

func (c oneChoice) Choices(int, Local) []Choice { return []Choice{c.choice} }

// The changed step leads to a known state, so the numbering of states alone would not reveal it.
func TestCheckpointOfChangedProtocolIsRejected(t *testing.T) {
	bothNetworks(t, func(t *testing.T, once bool) {
		o := Options{Checkpoint: filepath.Join(t.TempDir(), "checkpoint"), MaxStates: 5}
		require.False(t, mustExplore(t, System{Protocol: counter{most: 100}, Once: once}, o).Complete)
		o.Resume, o.MaxStates = true, 0
		for _, changed := range []Protocol{counter{most: 2}, resetting{counter{most: 100}}} {
			_, err := System{Protocol: changed, Once: once}.Explore(t.Context(), io.Discard, o)
			require.ErrorIs(t, err, errProtocolChanged)
		}
	})
}

// resetting is a counter that can go back from 1 to 0.
type resetting struct{ counter }

func (r resetting) Choices(n int, l Local) []Choice {
	if l == number(1) {
		return append(r.counter.Choices(n, l), Choice{Action: "resets", Step: Step{Local: number(0)}})
	}
	return r.counter.Choices(n, l)
}

// A checkpoint written after the violating state was expanded would resume as complete.
func TestViolationAtLimitIsNotSaved(t *testing.T) {
	o := Options{Checkpoint: filepath.Join(t.TempDir(), "checkpoint"), MaxStates: 2}
	out := mustExplore(t, System{Protocol: badView{counter{most: 5}}}, o)
	require.Equal(t, "injected", out.Violation)
	require.NotEmpty(t, out.Stopped)
	require.NoFileExists(t, o.Checkpoint)
}
