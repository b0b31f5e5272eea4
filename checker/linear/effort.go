package linear

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"multipaxos/internal/system/parallel"
)

// Work is counted in steps instead of time, so that a verdict does not depend on the machine's
// load. Each search has an effort of its own. All work that may grow faster than the history is
// also charged to the budget of its phase, which Options.Limit sets.

// stepsPerSecond is the approximate speed of an idle processor.
const stepsPerSecond = 5_000_000

// stepsIn converts time into steps.
func stepsIn(allowed time.Duration) int { return int(allowed.Seconds() * stepsPerSecond) }

// A budget is the number of steps that a phase of a check may still take, on all processors
// together. A nil budget is unlimited.
type budget struct {
	left   atomic.Int64
	cancel <-chan struct{}
}

// A phaseLimit holds Options.Limit and Options.Cancel.
type phaseLimit struct {
	time   time.Duration
	cancel <-chan struct{}
}

// newBudget returns the budget for a phase, or nil if there is no limit. The limit does not count
// an allowance that is proportional to the size of the operations.
func newBudget(limit phaseLimit, operations []Operation) *budget {
	if limit == (phaseLimit{}) {
		return nil
	}
	steps := stepsIn(cmp.Or(limit.time, math.MaxInt64)) + 2*quickSteps(operations)
	for i := range operations {
		steps += len(operations[i].Input) + len(operations[i].Output)
	}
	b := &budget{cancel: limit.cancel}
	b.left.Store(int64(steps))
	return b
}

// spend consumes steps, and reports whether enough were left.
func (b *budget) spend(steps int) bool {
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

// share takes up to the given number of steps out of the budget, and returns them as a budget of
// their own.
func (b *budget) share(steps int) *budget {
	part := &budget{}
	if b != nil {
		steps = min(steps, int(b.left.Load()/2)) // The rest of the phase needs steps too.
		b.spend(max(steps, 0))
		part.cancel = b.cancel
	}
	part.left.Store(int64(steps))
	return part
}

func (b *budget) exhausted() bool { return !b.spend(0) }

// quickSteps is the effort of the linear-time searches. It suffices where few orders are possible.
func quickSteps(operations []Operation) int { return 200 * (len(operations) + 200) }

// An effort is the number of steps that one search may still take.
type effort struct {
	left   int
	budget *budget
}

// effort returns the effort for a search within the budget.
func (b *budget) effort(steps int) *effort { return &effort{steps, b} }

// spend consumes steps, and reports whether enough were left.
func (e *effort) spend(steps int) bool {
	e.left -= steps
	return e.budget.spend(steps) && e.left >= 0
}

func (e *effort) exhausted() bool { return e.left < 0 || e.budget.exhausted() }

// inParallel calls work for each index below n, on all processors.
func inParallel(n int, work func(i int)) {
	_ = parallel.For(context.Background(), runtime.GOMAXPROCS(0), n, func(_, i int) error { // nothing can fail
		work(i)
		return nil
	})
}
