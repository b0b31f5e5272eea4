package slotless

import (
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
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

// accessCost is the number of steps of a budget that it takes to parse an operation and index its
// accesses.
const accessCost = 8

// Dropped counts the pending operations that a search can ignore.
type Dropped struct {
	Reads  int // They change nothing, and their response is unknown.
	Writes int // No operation has read their value, so any order remains valid without them.
}

// Relevant returns the operations that a search needs. It keeps more if the budget is exhausted.
func Relevant(model *semantics.Model, operations []Operation, b *work.Budget) ([]Operation, Dropped) {
	var dropped Dropped
	kept := make([]Operation, 0, len(operations))
	hasPendingWrites := false
	for i := range operations {
		if o := &operations[i]; o.Pending() && model.ReadOnly(o.Input) {
			dropped.Reads++
		} else {
			kept = append(kept, *o)
			hasPendingWrites = hasPendingWrites || o.Pending()
		}
	}

	// A dropped compare-and-set may have been the only reader of another write, so this repeats.
	for model.ValueAccesses != nil && hasPendingWrites && b.Spend(accessCost*len(kept)) {
		unread := unreadWrites(model, kept, (*Operation).Pending, b)
		if len(unread) == 0 {
			break
		}
		dropped.Writes += len(unread)
		kept = without(kept, unread)
	}
	return kept, dropped
}

// IgnoredWrites returns the operations that would belong to a partition if Relevant had dropped no
// write: the unread writes, and any other partitions to which an unread transaction ties it.
func IgnoredWrites(model *semantics.Model, all []Operation, checked Partition) []Operation {
	isChecked := func(o Operation) bool {
		_, found := slices.BinarySearchFunc(checked.Operations, o, byCall)
		return found
	}
	operations := slices.DeleteFunc(slices.Clone(all), func(o Operation) bool {
		return o.Pending() && model.ReadOnly(o.Input)
	})
	for _, whole := range Partitions(model, operations) {
		if slices.ContainsFunc(whole.Operations, isChecked) {
			return slices.DeleteFunc(whole.Operations, isChecked)
		}
	}
	return nil
}

// unreadWrites returns the indices of the candidates that write, but only values that no other
// operation has read.
func unreadWrites(model *semantics.Model, operations []Operation, isCandidate func(*Operation) bool,
	b *work.Budget) []int {
	accesses := make([][]semantics.ValueAccess, len(operations))
	for i := range operations {
		o := &operations[i]
		accesses[i] = model.ValueAccesses(o.Input, o.Output, !o.Pending())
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
	count map[semantics.ValueAccess]int // how often each read occurs
	// ofAppendedKey has the values that were read at each key to which an operation appends. A
	// written value may be a part of them.
	ofAppendedKey map[string][]string
	// isOpaqueKey marks the keys at which a write can affect a response that does not show its
	// value, as at a counter. All writes to them count as read.
	isOpaqueKey map[string]bool
}

// indexReads takes the accesses of each operation.
func indexReads(operations [][]semantics.ValueAccess) *readIndex {
	index := &readIndex{map[semantics.ValueAccess]int{}, map[string][]string{}, map[string]bool{}}
	isAppendedKey := map[string]bool{}
	for _, accesses := range operations {
		for _, a := range accesses {
			switch a.Kind {
			case semantics.ReadAccess:
				index.count[a]++
			case semantics.AppendAccess:
				isAppendedKey[a.Key] = true
			case semantics.UpdateAccess:
				index.isOpaqueKey[a.Key] = true
			}
		}
	}

	// Whether an append succeeds depends on the type of the value that was written before it.
	for _, accesses := range operations {
		for _, a := range accesses {
			if _, isText := optext.Text(a.Value); a.Kind == semantics.WriteAccess && isAppendedKey[a.Key] && !isText {
				index.isOpaqueKey[a.Key] = true
			}
		}
	}

	for read := range index.count {
		if isAppendedKey[read.Key] {
			index.ofAppendedKey[read.Key] = append(index.ofAppendedKey[read.Key], read.Value)
		}
	}
	return index
}

// isUnreadWrite reports whether the operation with these accesses writes, and no other operation
// can have read what it wrote.
func (index *readIndex) isUnreadWrite(accesses []semantics.ValueAccess, b *work.Budget) bool {
	writes := false
	ownReads := map[semantics.ValueAccess]int{}
	for _, a := range accesses {
		if a.Kind == semantics.ReadAccess {
			ownReads[a]++
			continue
		}
		read := a.MatchingRead()
		if index.isOpaqueKey[a.Key] || index.count[read] > ownReads[read] || index.mayBePartOfRead(a, b) {
			return false
		}
		writes = true
	}
	return writes
}

// mayBePartOfRead reports whether a value that appends have built contains the written value. Once
// the budget is exhausted it assumes so, because keeping a write is always safe.
func (index *readIndex) mayBePartOfRead(write semantics.ValueAccess, b *work.Budget) bool {
	return slices.ContainsFunc(index.ofAppendedKey[write.Key], func(read string) bool {
		return !b.Spend(1+len(read)/work.BytesPerStep) || strings.Contains(read, strings.Trim(write.Value, `"`))
	})
}

// A Partition holds the operations on a set of keys that is independent of all others.
type Partition struct {
	Key        string // the first key, or empty if the machine has none
	Operations []Operation
}

// Partitions partitions operations by key. An operation on several keys merges their partitions.
func Partitions(model *semantics.Model, operations []Operation) []Partition {
	if !model.HasPartitions() {
		return []Partition{{Operations: operations}}
	}

	sets := keySets{}
	firstKeys := make([]string, len(operations))
	for i := range operations {
		for j, key := range model.Keys(operations[i].Input) {
			if j == 0 {
				firstKeys[i] = key
			} else {
				sets.union(firstKeys[i], key)
			}
		}
	}

	roots, groups := semantics.GroupByKey(operations, func(i int) string { return sets.find(firstKeys[i]) })
	parts := make([]Partition, 0, len(roots))
	for i := range roots {
		parts = append(parts, Partition{roots[i], groups[i]})
	}
	return parts
}

// CountKeys returns the number of keys that the partitions use.
func CountKeys(model *semantics.Model, parts []Partition) int {
	if !model.SpansKeys {
		return len(parts)
	}
	keys := map[string]bool{}
	for _, p := range parts {
		for i := range p.Operations {
			for _, key := range model.Keys(p.Operations[i].Input) {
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
