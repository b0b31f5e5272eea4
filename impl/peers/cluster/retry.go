package cluster

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// retryInterval is how often one more client tries its luck, in case there is more room again.
	retryInterval = 5 * time.Millisecond
	retryTimeout  = 10 * time.Second
)

// rejected holds the waiting clients of this process.
var rejected retryQueue

// Retry calls try, and again while busy reports that the system has rejected the request because of
// overload. Rejected requests wait in the order of their arrival, and new ones wait behind them.
// With a backoff instead, a client that was just served would take each free place. Retry gives up
// at a rejection after ten seconds.
func Retry(try func() error, busy func(error) bool) error { return rejected.retry(try, busy) }

type retryQueue struct {
	length atomic.Int64 // spares requests the lock while nobody waits

	mu      sync.Mutex
	waiters []*waiter // oldest first
	ticking bool
}

type waiter struct {
	since time.Time
	wake  chan struct{}
}

func (q *retryQueue) retry(try func() error, busy func(error) bool) error {
	var w *waiter
	for mustWait := q.length.Load() > 0; ; mustWait = true {
		if mustWait {
			if w == nil {
				w = &waiter{time.Now(), make(chan struct{}, 1)}
			}
			q.add(w)
			<-w.wake
		}

		err := try()
		if err == nil || !busy(err) || w != nil && time.Since(w.since) > retryTimeout {
			if q.length.Load() > 0 {
				q.mu.Lock()
				q.wakeOldest()
				q.mu.Unlock()
			}
			return err
		}
	}
}

func (q *retryQueue) add(w *waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i, _ := slices.BinarySearchFunc(q.waiters, w, func(a, b *waiter) int { return a.since.Compare(b.since) })
	q.waiters = slices.Insert(q.waiters, i, w)
	q.length.Add(1)
	if !q.ticking {
		q.ticking = true
		time.AfterFunc(retryInterval, q.tick)
	}
}

func (q *retryQueue) tick() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wakeOldest()
	if q.ticking = len(q.waiters) > 0; q.ticking {
		time.AfterFunc(retryInterval, q.tick)
	}
}

// wakeOldest requires the lock.
func (q *retryQueue) wakeOldest() {
	if len(q.waiters) > 0 {
		q.waiters[0].wake <- struct{}{}
		q.waiters = q.waiters[1:]
		q.length.Add(-1)
	}
}
