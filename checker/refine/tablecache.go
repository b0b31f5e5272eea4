package refine

import (
	"math"
	"sort"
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
func (k *tableCache[M, V]) same(m model.Table[M], s *paxos.Slots[V], equal func(*M, V) bool) bool {
	if unchanged(m, k.model) && s.Is(&k.code) {
		return true
	}
	known := min(sharedPrefix(m, k.model), s.Shared(&k.code))
	if known > 0 {
		// The two prefixes are the same entries only if both tables were trimmed alike.
		if first, _ := s.At(0); int(first) != m[0].Slot {
			return false
		}
	}
	same := len(m) == s.Len() && containsAll(s, m[known:], equal)
	if same {
		k.model, k.code = m, *s
	}
	return same
}

// A listCache is a tableCache for a list that the code changes in place, so it keeps a copy.
type listCache[M, V any] struct {
	model model.Table[M]
	code  []V
}

// same calls equal, unless both lists are as they were when it last returned true.
func (k *listCache[M, V]) same(m model.Table[M], list []V, equal func() bool) bool {
	if unchanged(m, k.model) && sameBits(list, k.code) {
		return true
	}
	same := equal()
	if same {
		k.model, k.code = m, append(k.code[:0], list...)
	}
	return same
}

// sharedPrefix returns how many leading entries of t are also in the other table. It compares
// memory, so it is fast, but may undercount.
func sharedPrefix[V any](t, of model.Table[V]) int {
	if len(t) == 0 {
		return 0
	}
	of = of.From(t[0].Slot)
	n := min(len(t), len(of))
	if unchanged(t[:n], of[:n]) {
		return n
	}
	return sort.Search(n, func(i int) bool { return !sameBits(t[:i+1], of[:i+1]) })
}

// isPut reports whether after is what before.Put would return for an entry. Like sameBits, it may
// wrongly report false.
func isPut[V comparable](after, before model.Table[V], e model.Entry[V]) bool {
	below := before.Below(e.Slot)
	at, above := len(below), before[len(below):]
	if len(above) > 0 && above[0].Slot == e.Slot {
		above = above[1:]
	}
	return len(after) > at && after[at] == e && sameBits(after[:at], below) && sameBits(after[at+1:], above)
}

// unchanged reports whether two tables are the same memory.
func unchanged[V any](a, b model.Table[V]) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// identical is sameBits for single values.
func identical[T any](a, b *T) bool {
	return sameMemory(unsafe.Pointer(a), unsafe.Pointer(b), unsafe.Sizeof(*a))
}

// sameBits compares the memory of two slices. It may report equal values as different, but never
// the reverse.
func sameBits[E any](a, b []E) bool {
	return len(a) == len(b) &&
		(len(a) == 0 || sameMemory(unsafe.Pointer(&a[0]), unsafe.Pointer(&b[0]), uintptr(len(a))*unsafe.Sizeof(a[0])))
}

// memory stands in for unsafe.Slice, whose checks are calls into the fuzzer under go test -fuzz.
type memory [min(math.MaxInt/2, 1<<40)]byte

func sameMemory(a, b unsafe.Pointer, size uintptr) bool {
	return string((*memory)(a)[:size:size]) == string((*memory)(b)[:size:size])
}
