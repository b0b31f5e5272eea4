// Package stall detects a step that does not return. Go cannot stop a goroutine from outside, so
// the step keeps running, but its caller gets an error that says where it is.
package stall

import (
	"cmp"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"multipaxos/internal/system/usage"
)

const hurried = 100 // divides patience once Hurry is closed

var (
	patience = 30 * time.Second // a step takes microseconds
	tooMuch  = int64(2 << 10)   // MB of growth allowed in a step; an endless loop may exhaust memory first
)

// Tighten lowers the default limits of this process, and must precede its first Watch. It is for
// the workers of Go's fuzzer: Go soon kills one that hangs, and they all share the machine's memory.
func Tighten() { patience, tooMuch = 4*time.Second, 256 }

// A Watch limits how long a step may take. Only tests need other than the zero value.
type Watch struct {
	Patience time.Duration   // Patience is the limit in CPU time. Default 30 s.
	Hurry    <-chan struct{} // Hurry, once closed, cuts the limit to a hundredth. It may be nil.
}

// Error reports a step that does not return.
type Error struct {
	Step  uint64        // Step is its number, or 0 if the work is a single step.
	Took  time.Duration // Took is the CPU time so far.
	Waits string        // Waits names the wait of a deadlocked step. It is empty if the step is running.
	Stack []string      // Stack lists this module's functions with file and line, innermost first.
}

func (e *Error) Error() string {
	step := "a step"
	if e.Step > 0 {
		step = fmt.Sprintf("step %d", e.Step)
	}
	text := fmt.Sprintf("Termination: %s has not returned after %.1f s of processor time", step, e.Took.Seconds())
	if e.Waits != "" {
		text = fmt.Sprintf("Termination: %s is blocked in %s", step, e.Waits)
	}
	for _, function := range e.Stack {
		text += "\n  in " + function
	}
	return text
}

// active counts the running calls of Do. If they outnumber the processors, each step takes longer.
var active atomic.Int64

// Do runs the work in another goroutine, and waits until it is done. The work adds one to steps
// when it begins a step. If a step does not return, Do returns an *Error, and the caller must not
// use data that the work changes.
func (w Watch) Do(steps *atomic.Uint64, work func()) error {
	done, returned := make(chan struct{}), false
	active.Add(1)
	go func() {
		defer close(done)
		defer active.Add(-1)
		work()
		returned = true
	}()
	limit, hurry := cmp.Or(w.Patience, patience), w.Hurry
	next := time.NewTimer(pause(limit))
	defer next.Stop()
	for s := (still{}); ; {
		select {
		case <-done:
			if !returned {
				runtime.Goexit() // The work did the same, as a failed test does.
			}
			return nil
		case <-hurry:
			limit, hurry = limit/hurried, nil
		case <-next.C:
			s.look(steps.Load())
			share := max(1, time.Duration(active.Load())/time.Duration(runtime.GOMAXPROCS(0)))
			if s.took > limit*share || s.took > 0 && s.grown > tooMuch {
				return &Error{Step: s.step, Took: s.took, Stack: locate(stackOf(self()))}
			}
			if s.samples > int(limit/pause(limit)) { // A deadlock takes no CPU time.
				stack := stackOf(self())
				if waits := deadlock.FindStringSubmatch(stack); waits != nil {
					return &Error{Step: s.step, Took: s.took, Waits: waits[1], Stack: locate(stack)}
				}
				s.samples = 0
			}
		}
		next.Reset(pause(limit))
	}
}

// pause returns the time between two samples.
func pause(limit time.Duration) time.Duration { return min(time.Second, limit/10) }

// measure returns the usage of the process. Tests replace it.
var measure = usage.Self

// still tracks one step from sample to sample.
type still struct {
	step    uint64
	took    time.Duration
	samples int
	grown   int64 // MB
	at      time.Time
	usage   usage.Usage
}

// look takes a sample. It counts only CPU time, because the process may be suspended or waiting for
// I/O.
func (s *still) look(step uint64) {
	now, used := time.Now(), measure()
	if s.at.IsZero() || step != s.step {
		*s = still{step: step}
	} else {
		s.took += min(now.Sub(s.at), used.CPU-s.usage.CPU)
		s.samples++
		s.grown += used.Peak - s.usage.Peak
	}
	s.at, s.usage = now, used
}
