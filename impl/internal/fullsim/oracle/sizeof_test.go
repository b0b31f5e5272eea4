package oracle

import (
	"container/ring"
	"strings"
	"testing"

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
	cycle := ring.New(2)
	cycle.Next().Value = text()
	for name, root := range map[string]any{
		"shared string":     &[]string{shared, shared[:10], shared},
		"beyond the length": &[][]string{[]string{"", text()}[:1]},
		"map and interface": &map[int]any{1: text()},
		"spare capacity":    &[][]byte{make([]byte, 0, size)},
		"unexported field":  &taken,
		"recursive type":    cycle,
	} {
		require.InDelta(t, size, sizeOf(root), 1000, name)
	}
	require.Zero(t, sizeOf(&Command{Payload: shared}), "the simulator's own")
}
