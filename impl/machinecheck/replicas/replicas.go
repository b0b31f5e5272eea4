// Package replicas compares a state machine with its replicas in other processes: on fake clocks, in
// another time zone, and in the binary of an earlier release.
//
// Only the user's test can create the machine. So a child is a test binary that runs the same test up
// to its call of [Open], and from there on replays the steps that it is sent.
//
// Invariants:
//   - Fake clocks run only in children, because testing/synctest can end a process.
//   - A child that fails is no verdict on the machine. A correct machine may fail on fake clocks,
//     or in any child without Strict, so [Set.Close] only names that lost check. Any other check
//     returns an error.
//   - No child outlives Close, or this process.
package replicas

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"multipaxos/impl/machinecheck"
)

// A Config describes the machine of a test.
type Config struct {
	Checker machinecheck.Checker
	// Draw returns the steps of a seed, for the binary of a later release. It may be nil.
	Draw func(seed uint64) ([]machinecheck.Step, error)
	// Strict is the user's promise that the test's setup may run in several processes at once, and gives
	// the same machine in each.
	Strict bool
	// RepeatsTestMain says that the caller runs TestMain in child processes anyway, so that a
	// confined child may do so without Strict.
	RepeatsTestMain bool
}

// A Set is the children of one test. Each starts when a check first needs it.
type Set struct {
	Config
	test   string // the test's name
	call   int    // the number of this call of Open within the test
	ctx    context.Context
	cancel context.CancelFunc

	mu          sync.Mutex      // held during a check, which in a fuzz worker may outlast the test
	cannotStart error           // why this binary is of no use as a child
	gaps        []string        // a line for each check that could not run
	clocks      fakeClocks      // the children of CheckClocks
	other       *child          // the child of CheckProcesses
	previous    previousRelease // the child of CheckUpgrade

	processesFailed bool // CheckProcesses has given up
}

// These are the times for which a test waits until a child is ready. A child's setup may wait
// forever for a lock that this process holds. So a test without Strict, which has not asked for
// children, waits less.
const (
	strictPatience  = time.Minute
	defaultPatience = 10 * time.Second
)

// setupBlocks is set once a child was not ready in time. Later tests without Strict then start no
// children.
var setupBlocks atomic.Bool

// Open returns the replicas of a test. The caller must not have created a machine yet, because the
// goroutines and timers that it starts would not run on a child's fake clock.
//
// In a child, Open does not return if this is the call that the child is for. Otherwise it returns
// nil there, and the caller must return at once.
func Open(t testing.TB, c Config) *Set {
	c.Checker.NoPanics = false // replicas need only agree, and an earlier release cannot be fixed
	call := countCall(t)
	if ownJob != nil { // this process is a child
		if ownJob.Test == t.Name() && ownJob.Call == call {
			serve(c)
		}
		return nil
	}

	s := &Set{Config: c, test: t.Name(), call: call}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	switch {
	case c.Strict: // the user allows children
	case !c.RepeatsTestMain && hasTestMain():
		s.cannotStart = errors.New("a child process would run TestMain again; set Strict if it may")
	case setupBlocks.Load():
		s.cannotStart = errors.New("the child process of an earlier test was stuck in its setup")
	}
	return s
}

// Forbid keeps this binary from being started again.
func (s *Set) Forbid(reason error) { s.cannotStart = reason }

// Close ends the children, and returns a line for each check that could not run.
func (s *Set) Close() (gaps []string) {
	s.cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clocks.close()
	s.other.close()
	s.previous.child.close()
	if errors.Is(s.cannotStart, os.ErrDeadlineExceeded) {
		setupBlocks.Store(true)
	}
	return slices.Clone(s.gaps)
}

func (s *Set) notChecked(what string, reason any) {
	if gap := fmt.Sprintf("not checked: %s: %v", what, reason); s.ctx.Err() == nil && !slices.Contains(s.gaps, gap) {
		s.gaps = append(s.gaps, gap)
	}
}

// calls has an *atomic.Int64 for the name of each running test that has called Open.
var calls sync.Map

func countCall(t testing.TB) int {
	count, loaded := calls.LoadOrStore(t.Name(), new(atomic.Int64))
	if !loaded {
		t.Cleanup(func() { calls.Delete(t.Name()) })
	}
	return int(count.(*atomic.Int64).Add(1))
}

// hasTestMain reports whether the test binary may have a TestMain. It searches the stacks for the
// caller of M.Run, which without a TestMain is the main function that go test generates.
var hasTestMain = sync.OnceValue(func() bool {
	var stacks []runtime.StackRecord
	for n, ok := runtime.NumGoroutine(), false; !ok; n, ok = runtime.GoroutineProfile(stacks) {
		stacks = make([]runtime.StackRecord, 2*n)
	}
	for i := range stacks {
		frames := runtime.CallersFrames(stacks[i].Stack())
		for frame, more := frames.Next(); more; frame, more = frames.Next() {
			if frame.Function == "testing.(*M).Run" {
				caller, _ := frames.Next()
				return caller.Function != "main.main"
			}
		}
	}
	return true
})

// attempts is how often a comparison is repeated to rule out chance. Go iterates over a small map in
// the same order up to seven times in eight.
const attempts = 12

func alwaysAgree(c machinecheck.Comparison, steps []machinecheck.Step) (bool, error) {
	for range attempts {
		if v, err := c.Compare(steps); err != nil || v != nil {
			return false, err
		}
	}
	return true, nil
}
