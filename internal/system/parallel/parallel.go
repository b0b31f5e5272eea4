// Package parallel spreads numbered pieces of work over a fixed number of goroutines.
package parallel

import (
	"context"
	"sync"
	"sync/atomic"
)

// For calls work for each i from 0 to n-1, starting the calls in that order. It uses up to workers
// goroutines, and at least one. worker numbers them from 0, so that each can have state of its own.
//
// Once a call has failed or ctx has ended, no more calls start. For waits for those in progress,
// and returns the first error of a call, or else that of ctx.
func For(ctx context.Context, workers, n int, work func(worker, i int) error) error {
	var (
		next   atomic.Int64
		failed atomic.Pointer[error]
		group  sync.WaitGroup
	)
	for worker := range min(max(workers, 1), n) {
		group.Go(func() {
			for failed.Load() == nil && ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				if err := work(worker, i); err != nil {
					failed.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	group.Wait()
	if err := failed.Load(); err != nil {
		return *err
	}
	return ctx.Err()
}
