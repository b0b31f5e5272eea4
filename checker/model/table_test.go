package model

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// Tables share memory. Deriving new tables from any earlier one, also repeatedly, must leave every
// table's contents intact.
func TestTablesAreImmutable(t *testing.T) {
	type made struct {
		table Table[int]
		twin  map[int]int
	}
	shared := 0
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		tables := []made{{twin: map[int]int{}}}
		for i := range 200 {
			from := &tables[max(0, len(tables)-1-rng.IntN(6))]
			next := made{from.table, maps.Clone(from.twin)}
			slot := max(1, next.table.Last()+2-rng.IntN(4)*rng.IntN(2))
			switch rng.IntN(8) {
			case 0:
				next.table = next.table.Take(slot)
				delete(next.twin, slot)
			case 1:
				next.table = next.table.From(slot / 2)
				maps.DeleteFunc(next.twin, func(s, _ int) bool { return s < slot/2 })
			case 2:
				next.table = next.table.Below(slot)
				maps.DeleteFunc(next.twin, func(s, _ int) bool { return s >= slot })
			default:
				next.table = next.table.Put(slot, i)
				next.twin[slot] = i
			}
			if len(next.table) > 0 && len(from.table) > 0 && &next.table[0] == &from.table[0] {
				shared++
			}
			tables = append(tables, next)
		}
		for _, m := range tables {
			found := map[int]int{}
			for _, e := range m.table {
				found[e.Slot] = e.Value
			}
			require.Equal(t, m.twin, found)
		}
	}
	require.Positive(t, shared, "no tables shared memory")
}
