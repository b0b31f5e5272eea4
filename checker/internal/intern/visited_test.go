package intern

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Two workers add the same states while a third goroutine counts them, as progress reporting does.
func TestWorkersShareVisited(t *testing.T) {
	const states = 100_000
	visited := NewVisited()
	var group sync.WaitGroup
	for range 2 {
		group.Go(func() {
			for n := range uint64(states) {
				key := Mix(n + 1)
				visited.Add(key, 0)
			}
		})
	}
	for last, now := 0, 0; now < states; last = now {
		now, _ = visited.Size()
		require.GreaterOrEqual(t, now, last)
	}
	group.Wait()
	now, _ := visited.Size()
	require.Equal(t, states, now)
}
