package machinecheck

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// This file is a watchdog for a call to the user's state machine that never returns.
//
// A simulator runs one goroutine at a time, so a call that blocks stops the virtual clock too, and
// only the real clock can tell. The work therefore runs in a goroutine of its own, and counts its
// calls in a Progress. Watch looks at that count once in each lookPeriod.

// A run counts as blocked after blockedLooks looks without progress. A single long timeout would
// give a false alarm if the process were suspended meanwhile.
const (
	blockedLooks = 30
	lookPeriod   = time.Second
)

// ErrBlocked reports a call that does not return.
var ErrBlocked = errors.New("a state machine must not loop, or wait for a lock, a channel or a member")

// A Progress is what work that calls a state machine has done so far.
type Progress struct {
	steps     atomic.Uint64
	abandoned atomic.Bool // nobody waits for the work any more

	mu                 sync.Mutex
	method             string // the method that was called last
	inputMethod, input string // the last call with an input; a lock that it kept may block a later call
}

// Call notes a call to the state machine, before it is made.
func (p *Progress) Call(method, input string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.method = method; input != "" {
		p.inputMethod, p.input = method, input
	}
	p.Step()
}

// Step notes any other progress.
func (p *Progress) Step() { p.steps.Add(1) }

// Steps returns a number that rises with each progress.
func (p *Progress) Steps() uint64 { return p.steps.Load() }

// Watch returns the result of work, or ErrBlocked once that makes no progress. Go cannot end a
// blocked call, so its goroutine then stays behind.
func Watch(work func(*Progress) error) error {
	p := Progress{method: "the constructor"}
	result := make(chan error, 1)
	go func() {
		err := errors.New("the state machine has ended its goroutine, as t.Fatal does")
		defer func() { result <- err }()
		err = work(&p)
	}()

	looks := time.NewTicker(lookPeriod)
	defer looks.Stop()
	var seen uint64
	for idleLooks := 0; idleLooks < blockedLooks; idleLooks++ {
		select {
		case err := <-result:
			return err
		case <-looks.C:
		}
		if steps := p.steps.Load(); steps != seen {
			seen, idleLooks = steps, -1 // the loop's increment makes it 0
		}
	}

	p.abandoned.Store(true)
	p.mu.Lock()
	defer p.mu.Unlock()
	err := fmt.Errorf("the run has stood still for %v since %s was called: %w", blockedLooks*lookPeriod, p.method,
		ErrBlocked)
	if p.input != "" {
		err = fmt.Errorf("%w\nthe last input went to %s: %s", err, p.inputMethod, excerpt(p.input, 0))
	}
	return err
}
