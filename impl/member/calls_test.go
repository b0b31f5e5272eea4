package member

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/member/call"
	"multipaxos/internal/member/peermsg"
	"multipaxos/internal/testutil/await"
)

// A response to an earlier process may still be in flight, and must not match a new request.
func TestRequestIDsAreNotReused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		var earlier []uint64
		for process := range 6 {
			if process%2 == 0 {
				delete(c.disks, 1)
			}
			m := c.start(1)
			_, err := m.Invoke(await.Context(t), "anne")
			require.NoError(t, err)
			c.kill(1)
			id := m.core.router.nextID
			for _, other := range earlier {
				require.Greater(t, max(id, other)-min(id, other), uint64(1<<31), "process %d", process)
			}
			earlier = append(earlier, id)
		}
	})
}

func TestCallTableMatchesAMap(t *testing.T) {
	var table call.Table
	model, random := map[uint64]*call.Call{}, rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		id := random.Uint64N(12)
		c := model[id]
		require.True(t, table.Get(id) == c)
		if c == nil {
			model[id] = &call.Call{ID: id}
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
