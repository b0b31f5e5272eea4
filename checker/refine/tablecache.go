package refine

import (
	"math"
	"sort"
	"unsafe"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// After each step, the validator compares the tables of the Go specification ("the model") with
// those of the code. A node's votes and decisions are long tables, and a step changes few entries.
// This file makes the comparison skip the entries that were equal the last time.
//
// It recognizes those entries by their memory. Such a test may call equal values different, which
// only costs a full comparison. It never calls different values equal.

// A tableCache remembers a table of the model and one of the code that were found equal. Tables are
// immutable, and a new version shares most entries with the old one, so only the others must be
// compared.
type tableCache[M, V any] struct {
	model model.Table[M]
	code  paxos.Slots[V]
}

// same reports whether the model's table m equals the code's table s. Like unchanged, the methods
// Is and Shared of s compare only memory.
func (c *tableCache[M, V]) same(m model.Table[M], s *paxos.Slots[V], equal func(*M, V) bool) bool {
	if unchanged(m, c.model) && s.Is(&c.code) {
		return true
	}
	knownEqual := min(sharedPrefix(m, c.model), s.Shared(&c.code))
	if knownEqual > 0 {
		// The two prefixes are the same entries only if both tables begin at the same slot.
		if first, _ := s.At(0); int(first) != m[0].Slot {
			return false
		}
	}
	same := len(m) == s.Len() && containsAll(s, m[knownEqual:], equal)
	if same {
		c.model, c.code = m, *s
	}
	return same
}

// A listCache is a tableCache for a list that the code changes in place, so it keeps a copy.
type listCache[M, V any] struct {
	model model.Table[M]
	code  []V
}

// same calls equal, unless both lists are as they were when it last returned true.
func (c *listCache[M, V]) same(m model.Table[M], list []V, equal func() bool) bool {
	if unchanged(m, c.model) && sameBits(list, c.code) {
		return true
	}
	same := equal()
	if same {
		c.model, c.code = m, append(c.code[:0], list...)
	}
	return same
}

// sharedPrefix returns how many leading entries of t are also in the other table. It compares
// memory, so it is fast, but may undercount.
func sharedPrefix[V any](t, other model.Table[V]) int {
	if len(t) == 0 {
		return 0
	}
	other = other.From(t[0].Slot)
	n := min(len(t), len(other))
	if unchanged(t[:n], other[:n]) {
		return n
	}
	return sort.Search(n, func(i int) bool { return !sameBits(t[:i+1], other[:i+1]) })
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

// memory is an array type large enough to view any value as bytes. unsafe.Slice would do that too,
// but under go test -fuzz its checks become slow calls into the fuzzer.
type memory [min(math.MaxInt/2, 1<<40)]byte

func sameMemory(a, b unsafe.Pointer, size uintptr) bool {
	return string((*memory)(a)[:size:size]) == string((*memory)(b)[:size:size])
}
