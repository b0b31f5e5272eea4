package linear

import (
	"math"
	"slices"
	"strconv"

	"multipaxos/checker/internal/optext"
)

// This file has the reductions that keep a frontier small on easy histories. None changes a
// verdict.

// keyLiveness counts, for each key of a transactional store, the remaining operations that depend
// on its value. Once there are none, the key is reset in every configuration. States then stay as
// small as the set of keys in use, and configurations that differ only in dead keys merge.
type keyLiveness struct {
	observers map[string]int
}

// newKeyLiveness returns nil unless the state is a transactional store.
func newKeyLiveness(initial state, operations []Operation) *keyLiveness {
	if s, ok := initial.(*store); !ok || s.layout != inTransactions {
		return nil
	}
	l := &keyLiveness{observers: map[string]int{}}
	for i := range operations {
		for _, a := range inTransactions.accesses(operations[i].Input) {
			if observes(&operations[i], a) {
				l.observers[a.key]++
			}
		}
	}
	return l
}

// observes reports whether the outcome of an operation depends on the value at an access's key.
func observes(o *Operation, a access) bool {
	return a.verb != "write" && a.verb != "delete" && (a.verb != "read" || !o.Pending())
}

// retire records that an operation has taken effect everywhere, and returns those of its keys that
// are dead.
func (l *keyLiveness) retire(o *Operation) (dead []string) {
	for _, a := range inTransactions.accesses(o.Input) {
		if observes(o, a) {
			l.observers[a.key]--
		}
		if l.observers[a.key] == 0 {
			dead = append(dead, a.key)
		}
	}
	return dead
}

// resetKeys resets keys to their default value in all configurations.
func (f *frontier) resetKeys(keys []string) {
	f.next.reset()
	for _, c := range f.now.items {
		s := f.machine.states[c.state].(*store)
		if slices.ContainsFunc(keys, s.written.has) {
			s = s.clone().(*store)
			for _, key := range keys {
				s.set(key, s.first)
			}
			c.state = f.machine.number(s)
		}
		f.next.add(c, f.pending)
	}
	f.now, f.next = f.next, f.now
}

// retirePending closes the operations without a response that have taken effect in every
// configuration. They would otherwise stay open to the end of the history.
func (f *frontier) retirePending() {
	settled := f.pending
	for _, c := range f.now.items {
		if settled = settled.minus(settled.minus(c.done)); settled == (set{}) {
			return
		}
	}
	f.pending = f.pending.minus(settled)
	for i := range f.now.items {
		f.now.items[i].done = f.now.items[i].done.minus(settled)
	}
	for _, o := range slices.Clone(f.open) {
		if settled.has(f.places[o]) {
			f.retire(o)
		}
	}
}

// A risingCounter is a part of a history that consists of reads and positive increments of one
// counter. Increments commute, so one without a response can be delayed until just before the
// response that shows it. The search need not try it unless an open operation saw at least the new
// value.
type risingCounter struct {
	key   string
	reads []int64 // the value that each operation saw, or math.MinInt64
}

// newRisingCounter returns nil if the operations are not of that form.
func newRisingCounter(initial state, operations []Operation) *risingCounter {
	s, ok := initial.(*store)
	if !ok {
		return nil
	}
	c := parseCounter(s, operations)
	if c == nil || !c.rising || s.value(c.key).text == optext.Nil { // Adding 0 to nil changes it.
		return nil
	}
	r := &risingCounter{c.key, slices.Repeat([]int64{math.MinInt64}, len(operations))}
	for _, seen := range c.observations {
		r.reads[seen.operation] = seen.before
	}
	return r
}

// readCouldSee reports whether an open operation that has not taken effect saw at least the value
// of a state.
func (f *frontier) readCouldSee(c configuration, state int32) bool {
	value, _ := strconv.ParseInt(f.machine.states[state].(*store).value(f.counter.key).text, 10, 64)
	return slices.ContainsFunc(f.open, func(o int32) bool {
		return f.counter.reads[o] >= value && !c.done.has(f.places[o])
	})
}

// tableSize returns the number of entries that copying a state copies.
func tableSize(s state) int {
	if s, ok := s.(*store); ok {
		return len(s.written)
	}
	return 0
}

// footprint estimates the bytes that a state occupies.
func footprint(s state) int {
	const stateBytes, entryBytes, itemBytes = 128, 56, 16
	size := stateBytes
	if s, ok := s.(*store); ok {
		for _, e := range s.written {
			size += entryBytes + len(e.value.text) + itemBytes*len(e.value.items)
		}
	}
	if s, ok := s.(*accounts); ok {
		size += entryBytes * len(s.balances)
	}
	return size
}

// bytesPerStep is the amount of a state that can be copied, hashed or scanned in one step.
const bytesPerStep = 256

// copyCost returns the steps that copying a state takes. It is 0 for a small state.
func copyCost(s state) int { return footprint(s) / bytesPerStep }
