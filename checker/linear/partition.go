package linear

import (
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
)

// The time that a search for a linearization takes grows exponentially with the number of
// concurrent operations. A pending operation, which has no response, is the worst kind, because it
// is concurrent with all later ones. This file makes the search smaller in two ways, neither of
// which changes the verdict.
//
// First, it drops the pending operations that no response can depend on: reads, and writes of a
// value that nobody has read. A pending operation need not have taken effect, so an order without
// them explains the whole history.
//
// Second, it partitions the remaining operations by key. Linearizability is local: a history is
// linearizable if the operations on each independent set of keys are.

// A valueAccess is a value that an operation has read or written at a key. A compare-and-set has
// two: it reads the old value, and writes the new one.
type valueAccess struct {
	kind       accessKind
	key, value string
}

type accessKind uint8

const (
	readAccess   accessKind = iota // the operation requires the key to have this value
	writeAccess                    // the key has this value afterwards
	appendAccess                   // the key's value contains this one afterwards
	updateAccess                   // the key's new value is an unknown function of the old one
)

func (a valueAccess) dependsOnOldValue() bool {
	return a.kind == appendAccess || a.kind == updateAccess
}

// matchingRead returns the access of an operation that reads the value of a.
func (a valueAccess) matchingRead() valueAccess { return valueAccess{readAccess, a.key, a.value} }

// accessCost is the number of steps of a budget that it takes to parse an operation and index its
// accesses.
const accessCost = 8

// droppedOperations counts the pending operations that a search can ignore.
type droppedOperations struct {
	Reads  int // They change nothing, and their response is unknown.
	Writes int // No operation has read their value, so any order remains valid without them.
}

// relevant returns the operations that a search needs. It keeps more if the budget is exhausted.
func relevant(machine string, operations []Operation, b *budget) ([]Operation, droppedOperations) {
	var dropped droppedOperations
	t := traitsOf(machine)
	kept := make([]Operation, 0, len(operations))
	hasPendingWrites := false
	for i := range operations {
		if o := &operations[i]; o.Pending() && t.readOnly(o.Input) {
			dropped.Reads++
		} else {
			kept = append(kept, *o)
			hasPendingWrites = hasPendingWrites || o.Pending()
		}
	}

	// A dropped compare-and-set may have been the only reader of another write, so this repeats.
	for t.valueAccesses != nil && hasPendingWrites && b.spend(accessCost*len(kept)) {
		unread := t.unreadWrites(kept, (*Operation).Pending, b)
		if len(unread) == 0 {
			break
		}
		dropped.Writes += len(unread)
		kept = without(kept, unread)
	}
	return kept, dropped
}

// ignoredBy returns the operations that would belong to a part if relevant had dropped no write:
// the unread writes, and any other parts to which an unread transaction ties it.
func (p *parsed) ignoredBy(checked part) []Operation {
	t := traitsOf(p.Machine)
	isChecked := func(o Operation) bool {
		_, found := slices.BinarySearchFunc(checked.operations, o, byCall)
		return found
	}
	operations := slices.DeleteFunc(slices.Clone(p.operations), func(o Operation) bool {
		return o.Pending() && t.readOnly(o.Input)
	})
	for _, whole := range partsOf(p.Machine, operations) {
		if slices.ContainsFunc(whole.operations, isChecked) {
			return slices.DeleteFunc(whole.operations, isChecked)
		}
	}
	return nil
}

// without returns the operations whose index is not in the sorted list.
func without(operations []Operation, indices []int) []Operation {
	kept := make([]Operation, 0, len(operations)-len(indices))
	for i := range operations {
		if len(indices) > 0 && indices[0] == i {
			indices = indices[1:]
		} else {
			kept = append(kept, operations[i])
		}
	}
	return kept
}

// unreadWrites returns the indices of the candidates that write, but only values that no other
// operation has read.
func (t *traits) unreadWrites(operations []Operation, isCandidate func(*Operation) bool, b *budget) []int {
	accesses := make([][]valueAccess, len(operations))
	for i := range operations {
		o := &operations[i]
		accesses[i] = t.valueAccesses(o.Input, o.Output, !o.Pending())
	}
	reads := indexReads(accesses)

	var unread []int
	for i := range operations {
		if isCandidate(&operations[i]) && reads.isUnreadWrite(accesses[i], b) {
			unread = append(unread, i)
		}
	}
	return unread
}

// A readIndex tells whether any operation of a history may have read a written value.
type readIndex struct {
	count map[valueAccess]int // how often each read occurs
	// ofAppendedKey has the values that were read at each key to which an operation appends. A
	// written value may be a part of them.
	ofAppendedKey map[string][]string
	// isOpaqueKey marks the keys at which a write can affect a response that does not show its
	// value, as at a counter. All writes to them count as read.
	isOpaqueKey map[string]bool
}

// indexReads takes the accesses of each operation.
func indexReads(operations [][]valueAccess) *readIndex {
	index := &readIndex{map[valueAccess]int{}, map[string][]string{}, map[string]bool{}}
	isAppendedKey := map[string]bool{}
	for _, accesses := range operations {
		for _, a := range accesses {
			switch a.kind {
			case readAccess:
				index.count[a]++
			case appendAccess:
				isAppendedKey[a.key] = true
			case updateAccess:
				index.isOpaqueKey[a.key] = true
			}
		}
	}

	// Whether an append succeeds depends on the type of the value that was written before it.
	for _, accesses := range operations {
		for _, a := range accesses {
			if _, isText := optext.Text(a.value); a.kind == writeAccess && isAppendedKey[a.key] && !isText {
				index.isOpaqueKey[a.key] = true
			}
		}
	}

	for read := range index.count {
		if isAppendedKey[read.key] {
			index.ofAppendedKey[read.key] = append(index.ofAppendedKey[read.key], read.value)
		}
	}
	return index
}

// isUnreadWrite reports whether the operation with these accesses writes, and no other operation
// can have read what it wrote.
func (index *readIndex) isUnreadWrite(accesses []valueAccess, b *budget) bool {
	writes := false
	ownReads := map[valueAccess]int{}
	for _, a := range accesses {
		if a.kind == readAccess {
			ownReads[a]++
			continue
		}
		read := a.matchingRead()
		if index.isOpaqueKey[a.key] || index.count[read] > ownReads[read] || index.mayBePartOfRead(a, b) {
			return false
		}
		writes = true
	}
	return writes
}

// mayBePartOfRead reports whether a value that appends have built contains the written value. Once
// the budget is exhausted it assumes so, because keeping a write is always safe.
func (index *readIndex) mayBePartOfRead(write valueAccess, b *budget) bool {
	return slices.ContainsFunc(index.ofAppendedKey[write.key], func(read string) bool {
		return !b.spend(1+len(read)/bytesPerStep) || strings.Contains(read, strings.Trim(write.value, `"`))
	})
}

// A part holds the operations on a set of keys that is independent of all others.
type part struct {
	key        string // the first key, or empty if the machine has none
	operations []Operation
}

// partsOf partitions operations by key. An operation on several keys merges their partitions.
func partsOf(machine string, operations []Operation) []part {
	t := traitsOf(machine)
	if t.keys == nil || machine == "bank" { // A later transfer may depend on any balance.
		return []part{{operations: operations}}
	}

	sets := keySets{}
	firstKeys := make([]string, len(operations))
	for i := range operations {
		for j, key := range t.keys(operations[i].Input) {
			if j == 0 {
				firstKeys[i] = key
			} else {
				sets.union(firstKeys[i], key)
			}
		}
	}

	roots, groups := group(operations, func(i int) string { return sets.find(firstKeys[i]) })
	parts := make([]part, 0, len(roots))
	for i := range roots {
		parts = append(parts, part{roots[i], groups[i]})
	}
	return parts
}

// countKeys returns the number of keys that the parts use.
func countKeys(machine string, parts []part) int {
	t := traitsOf(machine)
	if !t.tied {
		return len(parts)
	}
	keys := map[string]bool{}
	for _, p := range parts {
		for i := range p.operations {
			for _, key := range t.keys(p.operations[i].Input) {
				keys[key] = true
			}
		}
	}
	return len(keys)
}

// keySets is a union-find forest. It maps each key that is not a root to its parent.
type keySets map[string]string

// find returns the root of a key's set.
func (s keySets) find(key string) string {
	parent, hasParent := s[key]
	if !hasParent {
		return key
	}
	root := s.find(parent)
	s[key] = root
	return root
}

// union merges the set of b into that of a, which keeps its root.
func (s keySets) union(a, b string) {
	if rootA, rootB := s.find(a), s.find(b); rootA != rootB {
		s[rootB] = rootA
	}
}
