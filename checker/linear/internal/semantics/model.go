// Package semantics is what the searches for a linearization know about a sequential model, which
// says what operations return when they run one at a time. A search tries orders of operations on
// copies of a [State]. A [Model] creates the first state, and tells which operations are
// independent.
//
// Package linear has the models of the bank, the key-value store and users' machines. Package
// datatypes has those of other systems.
package semantics

// A Model describes a kind of state machine to the checkers. Only Restore defines what is right.
// The other fields are facts about its operations, with which the searches take shortcuts.
type Model struct {
	// Restore returns the state that a snapshot describes.
	Restore func(snapshot string) (State, error)
	// Knows reports whether an operation is valid. It is nil if the machine responds to any input.
	Knows func(input string) bool

	// ReadOnly reports whether an operation never changes the state.
	ReadOnly func(input string) bool
	// IsRefusal reports whether a write responded that it changed nothing. It may be nil.
	IsRefusal func(input, output string) bool
	// ValueAccesses returns the values that an operation reads and writes. It may be nil.
	ValueAccesses func(input, output string, answered bool) []ValueAccess
	// HasOwnQueries is set if the states are Queriers: they have two ways to answer a read-only
	// operation, and either may have given the response in the history.
	HasOwnQueries bool

	// Keys returns the parts of the state that an operation uses. It is nil if the state is one
	// part.
	Keys func(input string) []string
	// SpansKeys is set if some operations use several keys, so that no key can be checked by
	// itself.
	SpansKeys bool
	// IsIndivisible is set if a history is always checked as a whole, although it has keys.
	IsIndivisible bool
}

// HasPartitions reports whether a history may be divided into independent sets of keys.
func (m *Model) HasPartitions() bool { return m.Keys != nil && !m.IsIndivisible }

// GroupByKey puts items with the same key together, in the order in which the keys occur.
func GroupByKey[T any](items []T, keyOf func(i int) string) (keys []string, groups [][]T) {
	index, groupOf := map[string]int{}, make([]int, len(items))
	var sizes []int
	for i := range items {
		key := keyOf(i)
		at, known := index[key]
		if !known {
			at = len(keys)
			index[key] = at
			keys, sizes = append(keys, key), append(sizes, 0)
		}
		groupOf[i] = at
		sizes[at]++
	}
	if len(keys) == 1 {
		return keys, [][]T{items}
	}
	groups = make([][]T, len(keys))
	for at, size := range sizes {
		groups[at] = make([]T, 0, size)
	}
	for i, at := range groupOf {
		groups[at] = append(groups[at], items[i])
	}
	return keys, groups
}
