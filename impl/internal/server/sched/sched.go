// Package sched is the seam between a member and the Go runtime. A member reads the clock, starts
// goroutines and blocks only through a [Scheduler], so a deterministic simulator can run its real
// event loop and public methods.
//
// A simulated goroutine is a coroutine that is suspended in these calls, in file operations and in
// the state machine. It must not block on anything else, such as a mutex that a suspended goroutine
// may hold, and must not use the runtime's timers, as context.WithTimeout does.
package sched

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// A Simulator runs goroutines one at a time, on a virtual clock.
type Simulator interface {
	Now() time.Time
	Go(f func())
	// Block suspends the caller until ready returns true, or until the deadline unless it is zero.
	// It does not call ready again after that has returned true.
	Block(ready func() bool, deadline time.Time)
}

// A Scheduler uses its Simulator, or the Go runtime if it has none.
type Scheduler struct{ Simulator Simulator }

// Now returns the current time.
func (s Scheduler) Now() time.Time {
	if s.Simulator != nil {
		return s.Simulator.Now()
	}
	return time.Now()
}

// Go runs f in a new goroutine.
func (s Scheduler) Go(f func()) {
	if s.Simulator != nil {
		s.Simulator.Go(f)
		return
	}
	go f()
}

// Receive waits for a value from c, or for c to be closed. It returns false if ctx ends or stop is
// closed first. Either channel may be nil.
func Receive[T any](ctx context.Context, s Scheduler, c <-chan T, stop <-chan struct{}) (v T, ok bool) {
	if s.Simulator != nil {
		return poll(ctx, s.Simulator, c, stop)
	}
	done := ctx.Done()
	if done == nil && stop == nil { // faster than a select
		return <-c, true
	}
	select {
	case v = <-c:
		return v, true
	case <-stop:
	case <-done:
	}
	return v, false
}

// Respond sends the one value for which c has room. It panics instead of blocking, since an event
// loop that responded too often would otherwise hang in silence.
func Respond[T any](c chan<- T, v T) {
	select {
	case c <- v:
	default:
		panic("sched: a call got a second response")
	}
}

// poll is a select that prefers c, since the runtime would choose among ready cases at random.
func poll[T any](ctx context.Context, s Simulator, c <-chan T, stop <-chan struct{}) (v T, ok bool) {
	done := ctx.Done()
	s.Block(func() bool {
		select {
		case v = <-c:
			ok = true
			return true
		default:
			return received(stop) || received(done)
		}
	}, time.Time{})
	return v, ok
}

// received reports whether c has a value, which it takes, or is closed.
func received(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// A Timer lets one goroutine sleep repeatedly. The zero value is ready for use.
//
// A time.Timer that is reset, or whose channel is waited for, may wake an idle thread of the
// runtime. A Timer therefore has a channel of its own, and is reset only for an earlier deadline.
type Timer struct {
	timer *time.Timer
	fired chan struct{}
	due   time.Time // when timer fires; zero if it is not set

	// A simulated Sleep keeps its condition here, so that it allocates nothing.
	wake  <-chan struct{}
	woken bool
	ready func() bool
}

// Sleep waits for a value from wake, or until the deadline. It reports whether wake ended the wait.
// If the deadline has passed, it yields to other goroutines.
func (t *Timer) Sleep(s Scheduler, wake <-chan struct{}, deadline time.Time) (woken bool) {
	if s.Simulator != nil {
		if t.ready == nil {
			t.ready = func() bool {
				t.woken = received(t.wake)
				return t.woken
			}
		}
		t.wake, t.woken = wake, false
		s.Simulator.Block(t.ready, deadline)
		return t.woken
	}
	d := time.Until(deadline)
	if d <= 0 {
		runtime.Gosched()
		return received(wake)
	}
	for ; d > 0; d = time.Until(deadline) {
		if t.due.IsZero() || deadline.Before(t.due) {
			t.due = deadline
			t.reset(d)
		}
		select {
		case <-wake:
			return true
		case <-t.fired:
			t.due = time.Time{}
		}
	}
	return false
}

func (t *Timer) reset(d time.Duration) {
	if t.timer != nil {
		t.timer.Reset(d)
		return
	}
	fired := make(chan struct{}, 1)
	t.fired, t.timer = fired, time.AfterFunc(d, func() {
		select {
		case fired <- struct{}{}:
		default:
		}
	})
}

// A Group is a sync.WaitGroup for the goroutines of a Scheduler. The zero value is ready for use.
type Group struct {
	real      sync.WaitGroup
	simulated int
}

// Go runs f in a new goroutine of the group.
func (g *Group) Go(s Scheduler, f func()) {
	if s.Simulator == nil {
		g.real.Go(f)
		return
	}
	g.simulated++
	s.Simulator.Go(func() {
		f()
		g.simulated--
	})
}

// Wait waits until all goroutines of the group have returned.
func (g *Group) Wait(s Scheduler) {
	if s.Simulator == nil {
		g.real.Wait()
		return
	}
	s.Simulator.Block(func() bool { return g.simulated == 0 }, time.Time{})
}
