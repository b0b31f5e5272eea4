package call

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
)

func TestCallTableMatchesAMap(t *testing.T) {
	var table Table
	model, random := map[uint64]*Call{}, rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		id := random.Uint64N(12)
		c := model[id]
		require.True(t, table.Get(id) == c)
		if c == nil {
			model[id] = &Call{ID: id}
			table.Add(model[id])
		} else {
			delete(model, id)
			require.True(t, table.Remove(c))
			require.False(t, table.Remove(c))
		}

		var ids []uint64
		var ranges peermsg.IDRanges
		for _, c := range table.All() {
			ids = append(ids, c.ID)
			ranges = ranges.With(c.ID)
		}
		require.Equal(t, slices.Sorted(maps.Keys(model)), ids)
		require.LessOrEqual(t, len(table.entries), 2*len(model))
		require.True(t, len(ids) == 0 || ids[0] == table.LowestID())
		for id := range uint64(13) {
			require.Equal(t, model[id] != nil, ranges.Has(id))
		}
	}
}

// A count that drifts leaves the member busy for good, or without a limit.
func TestDroppedInputIsUncountedOnce(t *testing.T) {
	var table Table
	canceled := &Call{ID: 1, Command: batch.Command{Input: "anne"}}
	table.Add(canceled)
	table.Add(&Call{ID: 2, Command: batch.Command{Input: "bob"}})
	table.DropInput(canceled)
	require.Equal(t, base.Usage{Calls: 2, Bytes: 3}, table.Usage())
	table.Remove(canceled)
	require.Equal(t, base.Usage{Calls: 1, Bytes: 3}, table.Usage())
}
