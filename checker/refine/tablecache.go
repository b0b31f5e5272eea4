package refine

import (
	"bytes"
	"unsafe"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// A tableCache remembers a table of the model and one of the code that were found equal. Tables are
// immutable, and a new version shares most entries with the old one, so only the others must be
// compared.
type tableCache[M, V any] struct {
	model model.Table[M]
	code  paxos.Slots[V]
}

// same compares tables from slots to values.
func (k *tableCache[M, V]) same(m model.Table[M], s *paxos.Slots[V], equal func(*M, *V) bool) bool {
	if unchanged(m, k.model) && s.Is(&k.code) {
		return true
	}
	same := len(m) == s.Len() && sameFrom(min(sharedPrefix(m, k.model), s.Shared(&k.code)), m, s, equal)
	if same {
		k.model, k.code = m, *s
	}
	return same
}

// sharedPrefix returns how many leading entries of t share memory with the other table.
func sharedPrefix[V any](t, of model.Table[V]) int {
	if len(t) == 0 {
		return 0
	}
	if of = of.From(t[0].Slot); len(of) == 0 || &of[0] != &t[0] {
		return 0
	}
	return min(len(t), len(of))
}

// unchanged reports whether two tables are the same memory.
func unchanged[V any](a, b model.Table[V]) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// untouched reports whether a step changed nothing in the model's node.
func untouched(before, after *model.Node) bool {
	return sameBits(unsafe.Slice(before, 1), unsafe.Slice(after, 1))
}

// sameBits compares the memory of two slices. It may report equal values as different, but never
// the reverse.
func sameBits[E any](a, b []E) bool { return bytes.Equal(rawBytes(a), rawBytes(b)) }

// rawBytes returns the memory of a list.
func rawBytes[E any](list []E) []byte {
	var one E
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(list))), uintptr(len(list))*unsafe.Sizeof(one))
}
