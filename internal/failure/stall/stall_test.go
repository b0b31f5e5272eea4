package stall

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const short = 50 * time.Millisecond

// loop does not return before the test ends.
func loop(t *testing.T) func() {
	var over atomic.Bool
	t.Cleanup(func() { over.Store(true) })
	return func() {
		for !over.Load() {
		}
	}
}

func TestEndlessStepIsReported(t *testing.T) {
	var steps atomic.Uint64
	endless := loop(t)
	err := Watch{Patience: short}.Do(&steps, func() {
		steps.Add(7)
		endless()
	})
	var stalled *Error
	require.ErrorAs(t, err, &stalled)
	assert.EqualValues(t, 7, stalled.Step)
	assert.GreaterOrEqual(t, stalled.Took, short)
	require.NotEmpty(t, stalled.Stack)
	assert.Regexp(t, `^stall\..* \(internal/failure/stall/stall_test\.go:\d+\)$`, stalled.Stack[0])
	assert.Contains(t, err.Error(), "Termination: step 7 has not returned after 0.")
}

func TestDeadlockedStepIsReported(t *testing.T) {
	var mu sync.Mutex
	mu.Lock()
	defer mu.Unlock()
	err := Watch{Patience: short}.Do(new(atomic.Uint64), mu.Lock)
	require.ErrorContains(t, err, "Termination: a step is blocked in sync.Mutex.Lock")
}

// Work may take any time as long as each of its steps returns.
func TestProgressingWorkIsNotReported(t *testing.T) {
	var steps atomic.Uint64
	done := false
	require.NoError(t, Watch{Patience: short}.Do(&steps, func() {
		for start := time.Now(); time.Since(start) < 4*short; {
			steps.Add(1)
		}
		done = true
	}))
	assert.True(t, done)
}

// A process that waits for a disk, or is suspended, uses no CPU time.
func TestSleepIsNotReported(t *testing.T) {
	var steps atomic.Uint64
	require.NoError(t, Watch{Patience: short}.Do(&steps, func() { time.Sleep(4 * short) }))
}

// After an interrupt, a step that does not return is reported without waiting for the full timeout.
func TestHurryShortensTimeout(t *testing.T) {
	var steps atomic.Uint64
	hurry := make(chan struct{})
	close(hurry)
	err := Watch{Patience: 100 * short, Hurry: hurry}.Do(&steps, loop(t))
	var stalled *Error
	require.ErrorAs(t, err, &stalled)
	assert.Less(t, stalled.Took, 100*short)
}

func TestGoexitPropagates(t *testing.T) {
	ended := make(chan bool)
	go func() {
		after := false
		defer func() { ended <- !after }()
		var steps atomic.Uint64
		_ = Watch{}.Do(&steps, runtime.Goexit)
		after = true
	}()
	assert.True(t, <-ended)
}
