package linear

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// effort is the number of steps that a search may still take. Counting steps instead of time makes
// the verdict independent of the machine's load.
type effort int

// stepsPerSecond is the approximate speed of an idle processor.
const stepsPerSecond = 5_000_000

// effortOf converts time into steps.
func effortOf(allowed time.Duration) *effort {
	e := effort(allowed.Seconds() * stepsPerSecond)
	return &e
}

// spend consumes steps, and reports whether enough were left.
func (e *effort) spend(steps int) bool {
	*e -= effort(steps)
	return *e >= 0
}

// inParallel calls work for each index below n, on all processors.
func inParallel(n int, work func(i int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), n) {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				work(i)
			}
		})
	}
	all.Wait()
}
