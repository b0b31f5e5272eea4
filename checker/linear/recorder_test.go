package linear

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Concurrent clients share a recorder, which numbers their calls.
func TestRecorderOfConcurrentClients(t *testing.T) {
	r := NewRecorder(Header{Machine: "counter", Initial: "0"})
	var all sync.WaitGroup
	var counter sync.Mutex
	sum := 0
	for range 8 {
		all.Go(func() {
			c := r.Client("")
			for i := range 50 {
				c.Call("add 1")
				counter.Lock()
				sum++
				counter.Unlock()
				if i%10 == 3 {
					c.Abandon()
				} else {
					c.Return("ok")
				}
			}
		})
	}
	all.Wait()
	h := r.History()
	require.NoError(t, Validate(h))
	require.Len(t, h.Operations(), 400)
	require.Equal(t, 800, r.Len())
	clients := map[uint64]bool{}
	for _, o := range h.Operations() {
		clients[o.Client] = true
	}
	require.Len(t, clients, 8)
}

type silent struct{ Machine }

func TestDefineTwice(t *testing.T) {
	mute := func() Machine { return silent{} }
	Define("silent", mute)
	Define("silent", mute)
	require.Panics(t, func() { Define("silent", func() Machine { return &silent{} }) })
	require.Panics(t, func() { Define("queue", mute) })
	defined.Lock()
	defer defined.Unlock()
	delete(machines, "silent")
}
