package member

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/server/sched"
	"multipaxos/internal/testutil/await"
)

func TestWakeupsWaitForTheLastOfSeveralClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := wakeups{drained: make(chan struct{}, 1)}
		w.add()
		w.wait(sched.Scheduler{})
		w.done() // leaves a signal behind

		w.add()
		w.add()
		returned := make(chan struct{})
		go func() {
			w.wait(sched.Scheduler{})
			close(returned)
		}()
		for range 2 {
			synctest.Wait()
			select {
			case <-returned:
				t.Fatal("wait returned before all clients had run")
			default:
			}
			w.done()
		}
		<-returned
	})
}

// The event loop would hang if it counted a client that has given up.
func TestCancellationsRaceWithResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCluster(t, 1, nil).start(1)
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				for range 500 {
					ctx, cancel := context.WithCancel(t.Context())
					go cancel()
					_, _ = m.Read(ctx, "anne") // either outcome is right
				}
			})
		}
		clients.Wait()
		_, err := m.Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		require.Zero(t, m.wakeups.pending.Load())
	})
}
