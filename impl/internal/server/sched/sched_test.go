package sched

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests are for the branches that use the Go runtime, which no simulated run takes.

// A sleep that is woken leaves its timer running, for an earlier or a later time than the next.
func TestSleepEndsAtItsDeadlineOrWhenWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var timer Timer
		random, wake := rand.New(rand.NewPCG(1, 0)), make(chan struct{}, 1)
		for range 1000 {
			// One is even and the other odd, so they never coincide.
			limit, wakeAfter := time.Duration(2*random.IntN(20)), time.Duration(2*random.IntN(20)+1)
			start := time.Now()
			waker := time.AfterFunc(wakeAfter, func() { wake <- struct{}{} })
			require.Equal(t, wakeAfter < limit, timer.Sleep(Scheduler{}, wake, start.Add(limit)))
			require.Equal(t, min(limit, wakeAfter), time.Since(start))
			waker.Stop()
			time.Sleep(time.Duration(random.IntN(3)))
		}
		wake <- struct{}{}
		require.True(t, timer.Sleep(Scheduler{}, wake, time.Now()))
	})
}

func TestReceiveEndsForEachReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		for _, ctx := range []context.Context{context.Background(), t.Context(), canceled} {
			for _, stop := range []<-chan struct{}{nil, t.Context().Done(), canceled.Done()} {
				_, ok := Receive(ctx, Scheduler{}, time.After(time.Second), stop)
				require.Equal(t, ctx != canceled && stop != canceled.Done(), ok)
			}
		}
	})
}

func TestGroupWaitsForConcurrentGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group
		start := time.Now()
		for range 2 {
			g.Go(Scheduler{}, func() { time.Sleep(time.Second) })
		}
		g.Wait(Scheduler{})
		require.Equal(t, time.Second, time.Since(start))
	})
}
