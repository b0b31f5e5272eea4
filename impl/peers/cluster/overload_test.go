package cluster

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// A slowClient succeeds after a delay, whatever the deadline.
type slowClient time.Duration

func (c slowClient) TryWrite(context.Context, []byte) error {
	time.Sleep(time.Duration(c))
	return nil
}

func TestOnlyTimelyResponsesAreGoodput(t *testing.T) {
	for delay, want := range map[time.Duration]int{Deadline - 1: 300, Deadline + 1: 0} {
		synctest.Test(t, func(t *testing.T) {
			a := startArrivals(Load{Size: minSize, PerSecond: 100}, slowClient(delay))
			time.Sleep(3 * time.Second)
			a.stop()
			time.Sleep(2 * Deadline)
			assert.InDelta(t, want, a.inTime.Load(), 2)
		})
	}
}

func TestWorkTakesItsTimeOnAverage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, w := time.Now(), Work{PerCommand: 100 * time.Microsecond}
		for range 500 {
			w.Do(2)
		}
		assert.Equal(t, 100*time.Millisecond, time.Since(start))
	})
}

func TestRejectedClientsAreServedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, places, service = 16, 4, 101 * time.Millisecond
		room := make(chan struct{}, places)
		try := func() error {
			select {
			case room <- struct{}{}:
				time.Sleep(service)
				<-room
				return nil
			default:
				return errors.New("busy")
			}
		}

		var q retryQueue
		var wg sync.WaitGroup
		for range clients {
			wg.Go(func() {
				for range 20 {
					start := time.Now()
					assert.NoError(t, q.retry(try, func(error) bool { return true }))
					assert.LessOrEqual(t, time.Since(start), clients/places*service)
				}
			})
			time.Sleep(time.Microsecond)
		}
		wg.Wait()
	})
}
