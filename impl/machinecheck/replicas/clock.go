package replicas

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"multipaxos/impl/machinecheck"
)

// This file finds a state machine that reads the clock, and whose replicas would therefore diverge.
//
// A test is so short that all its deadlines lie on one side of the present. So two child processes
// replay the same steps on the fake clocks of testing/synctest, and their results must be equal.
// The early clock stands still in the year 2000, where synctest begins. The late clock is a century
// ahead, and advances by a tick before each step.

// lateTime is where the late clock begins. Its odd numbers, and those of oddSecond, make the two
// clocks differ in each unit of time.
var lateTime = time.Date(2100, time.March, 17, 13, 7, 11, 123_456_789, time.UTC)

const oddSecond = time.Second + time.Millisecond + time.Microsecond + time.Nanosecond

// ticks are the times between two steps on the late clock. If the machine's own timers make a tick
// too slow to simulate (errSlowClock), the next shorter one is tried.
var ticks = []time.Duration{time.Hour + time.Minute + oddSecond, oddSecond, 0}

// stepsPerChild keeps the late clock from the year 2262, where it overflows.
const stepsPerChild = 500_000

// fakeClocks are the two children on fake clocks. They are reused from check to check.
type fakeClocks struct {
	early, late *child
	steps       int  // the number of steps that they have replayed
	tick        int  // the index in ticks of the one in use
	failed      bool // fake clocks do not work for this test
}

func (f *fakeClocks) close() {
	f.early.close()
	f.late.close()
	f.early, f.late, f.steps = nil, nil, 0
}

// CheckClocks checks that the results of the steps do not depend on the time, and reports whether it
// could. The error is a *machinecheck.Violation.
func (s *Set) CheckClocks(steps []machinecheck.Step) (checked bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// Each failed attempt ends its children, so that the next one starts afresh.
	for f := &s.clocks; !f.failed; f.close() {
		switch v, err := s.compareClocks(machinecheck.ThenRestore(steps)); {
		case v != nil:
			return true, v
		case err == nil:
			return true, nil
		case errors.Is(err, errSlowClock) && f.tick+1 < len(ticks):
			s.notChecked(fmt.Sprintf("pauses of %v between commands", ticks[f.tick].Round(time.Second)), err)
			f.tick++
		default:
			s.notChecked("fake clocks", err)
			f.failed = true
		}
	}
	return false, nil
}

// compareClocks returns a violation only if the clock is shown to cause a difference. A difference
// with another cause is an error.
func (s *Set) compareClocks(steps []machinecheck.Step) (v *machinecheck.Violation, err error) {
	f, fake := &s.clocks, launch{FakeClock: true}
	if f.steps += len(steps); f.early == nil || f.steps > stepsPerChild {
		f.close()
		if f.early, err = s.start(fake); err != nil {
			return nil, err
		}
		if f.late, err = s.start(fake); err != nil {
			return nil, err
		}
	}
	late := clock{Late: true, Tick: ticks[f.tick]}
	earlyAndLate := machinecheck.Comparison{Cause: machinecheck.Clock, First: f.early.replay, Second: f.late.on(late)}
	if v, err = earlyAndLate.Compare(steps); v == nil {
		return nil, err
	}

	// The clock is to blame only if a third child, on the early clock, agrees with the first.
	control, err := s.start(fake)
	if err != nil {
		return nil, err
	}
	defer control.close()
	otherCause := errors.New("two processes differ even on the same clock")
	sameClock := machinecheck.Comparison{First: f.early.replay, Second: control.replay}
	if differs, err := sameClock.Compare(steps); differs != nil || err != nil {
		return nil, cmp.Or(err, otherCause)
	}
	if ok, err := alwaysAgree(sameClock, v.Steps); !ok {
		return nil, cmp.Or(err, otherCause)
	}
	// The late clock has moved on, so the difference need not recur each time.
	if notRecurred, err := alwaysAgree(earlyAndLate, steps); notRecurred || err != nil {
		return nil, cmp.Or(err, errors.New("a difference between the clocks has not recurred"))
	}
	if !s.Strict {
		// Without Strict, the user has not promised that the test builds the same machine in each
		// process. So each child may have another one, as when a test ranges over a map of them. So
		// one process must show the difference by itself.
		oneProcess := machinecheck.Comparison{First: control.replay, Second: control.on(late)}
		if differs, err := oneProcess.Compare(steps); differs == nil {
			return nil, cmp.Or(err, otherCause)
		}
	}
	return s.Checker.Shrink(earlyAndLate, v), nil
}
