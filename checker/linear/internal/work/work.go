// Package work bounds the searches for a linearization, which may take exponential time.
//
// Work is counted in steps instead of time, so that a verdict does not depend on the machine's
// load. Each search has an [Allowance] of its own. All work that may grow faster than the history
// is also charged to the [Budget] of its phase, such as finding the verdict or explaining it.
package work

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"multipaxos/internal/system/parallel"
)

// stepsPerSecond is the approximate speed of an idle processor.
const stepsPerSecond = 5_000_000

// TransitionCost is the number of steps that applying an operation and interning the state takes.
const TransitionCost = 8

// BytesPerStep is the amount of a state that can be copied, hashed or scanned in one step.
const BytesPerStep = 256

// LinearSteps is the allowance of a search that must take linear time. It suffices where few orders
// are possible.
func LinearSteps(operations int) int { return 200 * (operations + 200) }

// StepsIn converts time into steps.
func StepsIn(allowed time.Duration) int { return int(allowed.Seconds() * stepsPerSecond) }

// A Budget is the number of steps that a phase of a check may still take, on all processors
// together. A nil budget is unlimited.
type Budget struct {
	left   atomic.Int64
	cancel <-chan struct{}
}

// NewBudget returns a budget of steps, which is exhausted at once when cancel is closed.
func NewBudget(steps int, cancel <-chan struct{}) *Budget {
	b := &Budget{cancel: cancel}
	b.left.Store(int64(steps))
	return b
}

// Left returns the number of steps that remain. The budget must not be nil.
func (b *Budget) Left() int { return int(b.left.Load()) }

// Spend consumes steps, and reports whether enough were left.
func (b *Budget) Spend(steps int) bool {
	if b == nil {
		return true
	}
	select {
	case <-b.cancel:
		b.left.Store(-1)
	default:
	}
	return b.left.Add(-int64(steps)) >= 0
}

// Share takes up to the given number of steps out of the budget, and returns them as a budget of
// their own.
func (b *Budget) Share(steps int) *Budget {
	part := &Budget{}
	if b != nil {
		steps = min(steps, b.Left()/2) // The rest of the phase needs steps too.
		b.Spend(max(steps, 0))
		part.cancel = b.cancel
	}
	part.left.Store(int64(steps))
	return part
}

// Exhausted reports whether more steps were spent than the budget had.
func (b *Budget) Exhausted() bool { return !b.Spend(0) }

// An Allowance is the number of steps that one search may still take.
type Allowance struct {
	Steps  int     // Steps is negative once the search has taken too many.
	Budget *Budget // Budget is charged too.
}

// Allow returns the allowance for a search within the budget.
func (b *Budget) Allow(steps int) *Allowance { return &Allowance{steps, b} }

// Spend consumes steps, and reports whether enough were left.
func (a *Allowance) Spend(steps int) bool {
	a.Steps -= steps
	return a.Budget.Spend(steps) && a.Steps >= 0
}

// Exhausted reports whether the allowance or its budget is overspent.
func (a *Allowance) Exhausted() bool { return a.Steps < 0 || a.Budget.Exhausted() }

// InParallel calls do for each index below n, on all processors.
func InParallel(n int, do func(i int)) {
	_ = parallel.For(context.Background(), runtime.GOMAXPROCS(0), n, func(_, i int) error { // nothing can fail
		do(i)
		return nil
	})
}
