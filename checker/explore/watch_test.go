package explore

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/system/stall"
)

// A hangingMachine is a state machine whose Apply does not return.
type hangingMachine struct {
	recordingMachine
	over *atomic.Bool
}

func (e *hangingMachine) Apply(string) string {
	for !e.over.Load() {
	}
	return ""
}

// The counterexample ends with the message that began the step.
func TestNonterminatingStepIsViolation(t *testing.T) {
	for _, name := range []string{"single", "once"} { // each message kept, or delivered once
		t.Run(name, func(t *testing.T) {
			over := new(atomic.Bool)
			t.Cleanup(func() { over.Store(true) })
			p := newProtocol(findModel(t, name), paxos.Constructors{})
			p.config.NewMachine = func() paxos.Machine { return &hangingMachine{over: over} }
			p.guard.Watch = &stall.Watch{Patience: 20 * time.Millisecond}
			var trace strings.Builder
			out, err := Options{Model: p.model, Trace: &trace}.run(t.Context(), io.Discard, p)
			require.NoError(t, err)
			assert.Contains(t, out.Violation, "Termination: a step has not returned after ")
			assert.Contains(t, out.Violation, "in explore.(*hangingMachine).Apply (checker/explore/watch_test.go:")
			require.NotEmpty(t, out.Path)
			assert.Contains(t, out.Path[len(out.Path)-1], "ReceiveDecision from N")
			assert.Contains(t, trace.String(), "Decision")
		})
	}
}

func TestPanicInStepIsError(t *testing.T) {
	require.ErrorContains(t, new(protocol).guard.Do(func() error { panic("planted") }), "panic: planted")
	require.NoError(t, new(protocol).guard.Do(func() error { return nil }))
}
