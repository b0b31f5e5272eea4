package onefield

import (
	"testing"

	"github.com/stretchr/testify/require"
)

type table[V any] struct{ entries map[int]V }

func (t *table[V]) Put(key int, value V) { t.entries = map[int]V{key: value} }

func TestPairs(t *testing.T) {
	type embedded struct{ Flags table[bool] }
	type role struct {
		Count uint8
		embedded
		Other  *role
		Others table[*role]
	}
	type state struct{ Roles []*role }
	zero := state{[]*role{{}}}
	require.Equal(t, []Pair[state]{
		{"Roles.Count", zero, state{[]*role{{Count: 2}}}},
		{"Roles.Flags", zero, state{[]*role{{Flags: table[bool]{map[int]bool{2: true}}}}}},
	}, Pairs[state]())
}
