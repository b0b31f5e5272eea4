package member

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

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
	var table callTable
	model, random := map[uint64]*call{}, rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		id := random.Uint64N(12)
		c := model[id]
		require.True(t, table.get(id) == c)
		if c == nil {
			model[id] = &call{id: id}
			table.add(model[id])
		} else {
			delete(model, id)
			require.True(t, table.remove(c))
			require.False(t, table.remove(c))
		}

		var ids []uint64
		var ranges idRanges
		for _, c := range table.all() {
			ids = append(ids, c.id)
			ranges = ranges.with(c.id)
		}
		require.Equal(t, slices.Sorted(maps.Keys(model)), ids)
		require.LessOrEqual(t, len(table.entries), 2*len(model))
		require.True(t, len(ids) == 0 || ids[0] == table.lowestID())
		for id := range uint64(13) {
			require.Equal(t, model[id] != nil, ranges.has(id))
		}
	}
}
