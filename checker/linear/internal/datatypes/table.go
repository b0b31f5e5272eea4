package datatypes

import (
	"slices"
	"strings"
)

// A search copies, compares and hashes a state at nearly every step, and most states have few keys.
// A sorted slice does all three faster than a Go map, so the models keep their keys in one.

// A table is a map stored as a slice in key order.
type table[V any] []entry[V]

type entry[V any] struct {
	key   string
	value V
}

func (t table[V]) find(key string) (index int, known bool) {
	return slices.BinarySearchFunc(t, key, func(e entry[V], key string) int { return strings.Compare(e.key, key) })
}

func (t table[V]) has(key string) bool {
	_, known := t.find(key)
	return known
}

func (t table[V]) get(key string, otherwise V) V {
	if i, known := t.find(key); known {
		return t[i].value
	}
	return otherwise
}

// put sets a value. It removes the entry if the value is the default, so that equal states are
// equal tables.
func (t *table[V]) put(key string, value V, isDefault bool) {
	i, known := t.find(key)
	switch {
	case known && isDefault:
		*t = slices.Delete(*t, i, i+1)
	case known:
		(*t)[i].value = value
	case !isDefault:
		*t = slices.Insert(*t, i, entry[V]{key, value})
	}
}

// entryBytes estimates the memory of an entry, without the text of its value.
const entryBytes = 56
