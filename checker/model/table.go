package model

// This file has Table, which stands for a function of TLA+, such as the one from slots to votes.
// Every step copies its node, so a table must be cheap to copy. It is therefore a sorted slice
// whose entries never change, and Put and Take return a new table.
//
// To save allocations, a new table is placed in the spare capacity behind the old one, if no other
// table has taken that memory. The key 0 marks unused memory, so keys begin at 1.

import (
	"iter"
	"slices"
)

// Table maps slots to values, or clients to sessions, or nodes to voters. Copies of a Node share
// its tables. Several goroutines may extend a table that slices.Clip returned, because it has no
// spare capacity.
type Table[V any] []Entry[V]

// Entry is a slot and its value. Use [Table.All] to read a table of clients or nodes.
type Entry[V any] struct {
	Slot  int
	Value V
}

// All yields the keys in ascending order, with their values.
func (t Table[V]) All() iter.Seq2[int, V] {
	return func(yield func(int, V) bool) {
		for _, e := range t {
			if !yield(e.Slot, e.Value) {
				return
			}
		}
	}
}

// Get returns the value of slot and whether there is one.
func (t Table[V]) Get(slot int) (V, bool) {
	if at := t.lowerBound(slot); at < len(t) && t[at].Slot == slot {
		return t[at].Value, true
	}
	var none V
	return none, false
}

// Has reports whether slot is in the domain of t.
func (t Table[V]) Has(slot int) bool {
	at := t.lowerBound(slot)
	return at < len(t) && t[at].Slot == slot
}

// Put is t with slot set to value.
func (t Table[V]) Put(slot int, value V) Table[V] {
	at, e := t.lowerBound(slot), Entry[V]{slot, value}
	if at == len(t) && len(t.spareCapacity()) > 0 {
		return append(t, e)
	}
	after := t[at:]
	if len(after) > 0 && after[0].Slot == slot {
		after = after[1:]
	}
	next := t.allocate(at + 1 + len(after))
	copy(next, t[:at])
	next[at] = e
	copy(next[at+1:], after)
	return next
}

// Take is t without slot.
func (t Table[V]) Take(slot int) Table[V] {
	at := t.lowerBound(slot)
	switch {
	case at == len(t) || t[at].Slot != slot:
		return t
	case at == 0:
		return t[1:]
	}
	next := t.allocate(len(t) - 1)
	copy(next, t[:at])
	copy(next[at:], t[at+1:])
	return next
}

// spareCapacity returns the spare capacity behind t, unless another table has used it. The first
// spare entry tells: its key is still 0 if it is unused.
func (t Table[V]) spareCapacity() Table[V] {
	free := t[len(t):cap(t)]
	if len(free) > 0 && free[0].Slot != 0 {
		return nil
	}
	return free
}

// allocate returns memory for a new table of n entries.
func (t Table[V]) allocate(n int) Table[V] {
	if free := t.spareCapacity(); len(free) >= n {
		return free[:n]
	}
	return make(Table[V], n, 2*n+4)
}

// From is t from slot on.
func (t Table[V]) From(slot int) Table[V] { return t[t.lowerBound(slot):] }

// Below is t below slot.
func (t Table[V]) Below(slot int) Table[V] { return slices.Clip(t[:t.lowerBound(slot)]) }

// Last is the highest slot in t, 0 when t is empty.
func (t Table[V]) Last() int {
	if len(t) == 0 {
		return 0
	}
	return t[len(t)-1].Slot
}

// lowerBound is the number of entries below slot.
func (t Table[V]) lowerBound(slot int) int {
	low, high := 0, len(t)
	if high == 0 {
		return 0
	}
	switch at := uint(slot - t[0].Slot); {
	case at < uint(high) && t[at].Slot == slot:
		return int(at) // the common case: no gaps up to this slot
	case t[high-1].Slot < slot:
		return high
	case slot < t[0].Slot:
		return 0
	}
	for low < high {
		if middle := (low + high) / 2; t[middle].Slot < slot {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// with is the sorted set with the item added.
func with[T any](set []T, item T, compare func(a, b T) int) []T {
	at, found := slices.BinarySearchFunc(set, item, compare)
	if found {
		return set
	}
	next := make([]T, 0, len(set)+1)
	return append(append(append(next, set[:at]...), item), set[at:]...)
}

// Clipped returns n without its output, and without spare capacity in its tables. Goroutines that
// share the result may each extend those tables.
func (n Node) Clipped() Node {
	n.Acceptor, n.Replica, n.Leader = n.Acceptor.clipped(), n.Replica.clipped(), n.Leader.clipped()
	n.Scout, n.Bootstrap, n.Seed = n.Scout.clipped(), n.Bootstrap.clipped(), n.Seed.clipped()
	n.Commanders = slices.Clip(n.Commanders)
	n.Disk.State, n.Disk.Log = n.Disk.State.clipped(), n.Disk.Log.clipped()
	n.Out, n.Answers = nil, nil
	return n
}

func (s MachineState) clipped() MachineState {
	s.Sessions = slices.Clip(s.Sessions)
	s.Voters = slices.Clip(s.Voters)
	return s
}
