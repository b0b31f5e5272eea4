package stall

import (
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/usage"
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

// fakeCPU replaces the CPU time of the process, which includes that of the garbage collector and of
// the watch itself. The channel is closed after the samples of four times the limit.
func fakeCPU(t *testing.T, used func() time.Duration) <-chan struct{} {
	sampled := make(chan struct{})
	remaining := 4 * short / pause(short)
	measure = func() usage.Usage {
		remaining--
		if remaining == 0 {
			close(sampled)
		}
		return usage.Usage{CPU: used()}
	}
	t.Cleanup(func() { measure = usage.Self })
	return sampled
}

func idle() time.Duration { return 0 }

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
	assert.Regexp(t, `^stall\..* \(internal/system/stall/stall_test\.go:\d+\)$`, stalled.Stack[0])
	assert.Contains(t, err.Error(), "Termination: step 7 has not returned after ")
}

func TestDeadlockedStepIsReported(t *testing.T) {
	fakeCPU(t, idle)
	var mu sync.Mutex
	mu.Lock()
	defer mu.Unlock()
	err := Watch{Patience: short}.Do(new(atomic.Uint64), mu.Lock)
	require.ErrorContains(t, err, "Termination: a step is blocked in sync.Mutex.Lock")
}

// Work may take any time as long as each of its steps returns.
func TestProgressingWorkIsNotReported(t *testing.T) {
	var steps atomic.Uint64
	sampled := fakeCPU(t, func() time.Duration { return time.Duration(steps.Add(1)) * time.Hour })
	done := false
	require.NoError(t, Watch{Patience: short}.Do(&steps, func() {
		<-sampled
		done = true
	}))
	assert.True(t, done)
}

// A process that waits for a disk, or is suspended, uses no CPU time.
func TestWaitIsNotReported(t *testing.T) {
	sampled := fakeCPU(t, idle)
	require.NoError(t, Watch{Patience: short}.Do(new(atomic.Uint64), func() { <-sampled }))
}

func TestAllStacksAreComplete(t *testing.T) {
	const goroutines = 1000 // their stacks do not fit the first buffer
	for range goroutines {
		go func() { <-t.Context().Done() }()
	}
	assert.GreaterOrEqual(t, strings.Count(allStacks(), "stall.TestAllStacksAreComplete in goroutine"), goroutines)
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

func TestTightenedWatchStopsGrowthEarly(t *testing.T) {
	defer func(p time.Duration, m int64) { patience, tooMuch, measure = p, m, usage.Self }(patience, tooMuch)
	Tighten()
	assert.Less(t, patience, 10*time.Second, "on a busy machine, Go would kill the worker first")

	var used usage.Usage
	measure = func() usage.Usage {
		used.CPU++
		used.Peak += 100
		return used
	}
	require.Error(t, Watch{Patience: short}.Do(new(atomic.Uint64), loop(t)))
	assert.Less(t, used.Peak, int64(500))
}

func TestLastFrames(t *testing.T) {
	in := func(name string) string {
		return module + "a/b." + name + "(0x1, {0x2})\n\t/my files/a/b/c.go:7 +0x1d\n"
	}
	waiting := "goroutine 1 [chan receive]:\n" + in("wait") + "\n"
	busy := "goroutine 2 gp=0x1 m=0 [running]:\n" + in("parse") + "\n"
	watched := "goroutine 3 [runnable] {label: x}:\n" + in("(*T).f") + "...9 frames elided...\n" + in("(*T).f") +
		in("g") + watchedBy + "2\n\t/stall.go:1\n"

	assert.Empty(t, LastFrames(waiting))
	assert.Equal(t, []string{"b.parse (a/b/c.go:7)"}, LastFrames(waiting+busy))
	assert.Equal(t, []string{"b.(*T).f (a/b/c.go:7)", "b.g (a/b/c.go:7)"}, LastFrames(waiting+busy+watched))
}

func TestUnknownFormatOfStackIsReported(t *testing.T) {
	assert.Equal(t, []string{Unreadable}, locate("goroutine 1:\n"+module+"a.f at a.go:7\nmain.main at main.go:1\n"))
}
