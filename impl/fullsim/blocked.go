package fullsim

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"multipaxos/impl/internal/fullsim/env"
)

// The simulator runs one goroutine at a time, so a call to a user's state machine that blocks stops
// the virtual clock too. Only the real clock can tell.

// A run counts as blocked after this many looks without progress. One long wait would also end
// while the process is suspended.
const (
	blockedLooks = 30
	lookPeriod   = time.Second
)

var errBlocked = errors.New("a state machine must not loop, or wait for a lock, a channel or a member")

// A progress is what work that calls a state machine has done so far.
type progress struct {
	steps  atomic.Uint64
	method atomic.Value // the name of the last method that was called
}

// call is told of each call to the state machine.
func (p *progress) call(method string) {
	p.method.Store(method)
	p.steps.Add(1)
}

// follow counts the steps of a run.
func (p *progress) follow(w *env.World) {
	w.On.MachineCalled.Do(func(c env.MachineCall) { p.call(c.Method) })
	w.On.TurnBegan.Do(func(*env.Server) { p.steps.Add(1) })
}

// unlessBlocked returns the result of work, or an error once that makes no progress. Go cannot end
// a blocked call, so its goroutine then stays behind.
func unlessBlocked(work func(*progress) error) error {
	var p progress
	p.call("NewMachine")
	result := make(chan error, 1)
	go func() {
		err := errors.New("the state machine has ended its goroutine, as t.Fatal does")
		defer func() { result <- err }()
		err = work(&p)
	}()

	looks := time.NewTicker(lookPeriod)
	defer looks.Stop()
	var seen uint64
	for still := 0; still < blockedLooks; still++ {
		select {
		case err := <-result:
			return err
		case <-looks.C:
		}
		if steps := p.steps.Load(); steps != seen {
			seen, still = steps, -1
		}
	}
	return fmt.Errorf("the run has stood still for %v since %s was called: %w",
		blockedLooks*lookPeriod, p.method.Load(), errBlocked)
}
