package whole

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestSizeOfFindsHiddenMemoryAndCountsSharedMemoryOnce(t *testing.T) {
	const size = 100_000
	text := func() string { return strings.Repeat("x", size) }
	shared := text()
	var taken paxos.Slots[string]
	taken.Put(1, text())
	taken.Take(1)
	for name, root := range map[string]any{
		"shared string":     &[]string{shared, shared[:10], shared},
		"beyond the length": &[][]string{[]string{"", text()}[:1]},
		"map and interface": &map[int]any{1: text()},
		"spare capacity":    &[][]byte{make([]byte, 0, size)},
		"unexported field":  &taken,
	} {
		require.InDelta(t, size, sizeOf(root), 1000, name)
	}
	require.Zero(t, sizeOf(&command{input: shared}), "the simulator's own")
}

// With one follower hung, ten times the traffic must not need more memory.
func TestLongHungFollowerNeedsNoMoreMemory(t *testing.T) {
	retained := func(commands int) int {
		o := Options{Seed: 1, Clients: 2, Commands: commands, Largest: 5000, Seldom: 1, Pause: ms, LowLimits: true,
			CheckpointBytes: 500_000, SyncTime: ms / 20}
		o.Faults = []Fault{{At: 500 * ms, Kind: Stall, Node: 3, For: 2 * ms * time.Duration(commands)}}
		return requirePasses(t, o).Retained
	}
	once, tenTimes := retained(2000), retained(20_000)
	t.Logf("%d and %d bytes", once, tenTimes)
	require.Less(t, float64(tenTimes), 1.2*float64(once))
}
