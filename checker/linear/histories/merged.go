package histories

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear"
)

// A value that a Clojure client writes often comes back from the system in another type, because it
// has passed through JSON. So value.word gives one word to :a and "a", to #{1} and [1], and to a
// value with and without a tag. value.key also merges the keys 0 and "0".
//
// That is harmless unless a history writes both forms: after a write of :a and a write of "a", a
// stale read of :a looks right. This file denies such a history a pass.

// typedWord is like word, but differs for values that word merges.
func (v value) typedWord() string {
	words := make([]string, len(v.items))
	for i := range v.items {
		words[i] = v.items[i].typedWord()
	}
	switch v.kind {
	case set:
		slices.Sort(words)
	case table: // Entries with the same key keep their order, because most readers take the last one.
		entries := slices.Collect(slices.Chunk(words, 2))
		slices.SortStableFunc(entries, func(a, b []string) int { return strings.Compare(a[0], b[0]) })
		words = slices.Concat(entries...)
	}
	return fmt.Sprintf("%d:%d:%q%v", v.kind, v.marks, v.text, words)
}

// isPlain reports whether a value is built from lists, strings, numbers and the like. Two plain
// values with one word are equal. Most histories write no others, and need no table of values.
func (v value) isPlain() bool {
	if v.marks != 0 || v.kind == name || v.kind == set || v.kind == table {
		return false
	}
	return !slices.ContainsFunc(v.items, func(item value) bool { return !item.isPlain() })
}

// A write is a key or a value that an operation writes.
type write struct {
	value
	line int
}

// doubtMergedWrites withholds a verdict that may rest on two written values or keys with one word.
// Failed writes count too, because a read of their values is a violation.
func (c conversion) doubtMergedWrites(operations []operation) {
	keys, values, arePlain := map[string]write{}, map[[2]string]write{}, true
	for i := range operations {
		o := &operations[i]
		for a := range c.accesses(o) {
			if a.verb == "read" {
				continue
			}
			arePlain = arePlain && a.value.isPlain()
			written := []value{a.keyAsWritten}
			if o.verb == "transfer" {
				written = []value{a.value.path("from"), a.value.path("to")}
			}
			for _, key := range written {
				if isMerged(keys, key.key(), write{key, o.line}) {
					c.doubtMerged(anyVerdict, "key", write{key, o.line}, keys[key.key()])
					return
				}
			}
		}
	}
	if arePlain || c.isBank() {
		return
	}

	// Only a set and a refused cas need two values to differ. Elsewhere, merging adds no violation.
	overturns := onlyPass
	if c.name == "set" || slices.ContainsFunc(operations, func(o operation) bool { return o.isRefused() }) {
		overturns = anyVerdict
	}
	for i := range operations {
		o := &operations[i]
		for a := range c.accesses(o) {
			if a.verb == "read" {
				continue
			}
			if w, id := (write{a.value, o.line}), [2]string{a.key, a.value.word()}; isMerged(values, id, w) {
				c.doubtMerged(overturns, "value", w, values[id])
				return
			}
		}
	}
}

// isMerged reports whether w differs from the first write with its id, and records w if it is that
// first write.
func isMerged[ID comparable](first map[ID]write, id ID, w write) bool {
	earlier, isKnown := first[id]
	switch {
	case !isKnown:
		first[id] = w
		return false
	case len(w.items) == 0 && len(earlier.items) == 0:
		return w.kind != earlier.kind || w.marks != earlier.marks
	}
	return (!w.isPlain() || !earlier.isPlain()) && w.typedWord() != earlier.typedWord()
}

func (c conversion) doubtMerged(overturns []linear.Verdict, noun string, w, earlier write) {
	reason := fmt.Sprintf("%s: the %s %v differs only in type from the one that is written at %s, and the checker "+
		"cannot tell the two apart; write both in one type, or give them different contents",
		c.where(w.line), noun, w.value, c.lineName(earlier.line))
	c.alternatives = append(c.alternatives, alternativeReading{overturns: overturns, reason: optext.Printable(reason)})
}
