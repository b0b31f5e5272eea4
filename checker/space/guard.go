package space

import (
	"errors"
	"runtime"
	"sync/atomic"

	"multipaxos/checker/internal/rescue"
	"multipaxos/internal/system/stall"
)

// guard calls code of the protocol, and turns a panic into a violation.
func guard(call func() error) error { return rescue.Do(call, "/checker/space.(*") }

// errAfterHang replaces every step after one that did not return, and may still be running.
var errAfterHang = errors.New("an earlier step did not return")

// A Guard runs the steps of a protocol, one at a time. It turns a step that panics or does not
// return into an error.
type Guard struct {
	Watch   *stall.Watch // Watch limits the time of a step. If it is nil, there is no limit.
	stalled bool
}

// Do runs a step.
func (g *Guard) Do(step func() error) error {
	if g.Watch == nil {
		return guard(step)
	}
	if g.stalled {
		return errAfterHang
	}
	var failed error
	if stalled := g.Watch.Do(new(atomic.Uint64), func() { growStack(); failed = guard(step) }); stalled != nil {
		g.stalled = true
		return stalled
	}
	return failed
}

// growStack grows the stack of a new goroutine at once. Otherwise the runtime copies it repeatedly
// as the step's calls get deeper.
//
//go:noinline
func growStack() {
	var room [16 << 10]byte
	runtime.KeepAlive(&room)
}

// Broken returns the Step from l for an error of a Guard.
func Broken(l Local, err error) Step {
	if errors.Is(err, errAfterHang) {
		return Step{Local: l, Blocked: true}
	}
	return Step{Local: l, Err: err}
}

// hangs reports whether err is about a step that did not return.
func hangs(err error) bool { return errors.As(err, new(*stall.Error)) }
