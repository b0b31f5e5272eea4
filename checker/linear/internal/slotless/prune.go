package slotless

import (
	"math"
	"slices"
	"strconv"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
)

// The just-in-time search keeps every configuration that explains the responses so far, and their
// number can grow exponentially. This file has three reductions that keep it small on easy
// histories. None changes a verdict:
//
//   - A key that no later operation depends on is dead, and is reset.
//   - A pending operation that has taken effect in every configuration is closed.
//   - A pending increment of a counter is tried only if some open operation may have seen it.
//
// A configuration is a state, with the set of open operations that have taken effect (its field
// done). f.now holds the current ones. A pending operation has no response, so no event closes it.

// keyLiveness counts, for each key of a transactional store, the remaining operations that depend
// on its value. Once there are none, the key is reset in every configuration. States then stay as
// small as the set of keys in use, and configurations that differ only in dead keys merge.
type keyLiveness struct {
	dependents map[string]int
}

// newKeyLiveness returns nil unless the state is a transactional store.
func newKeyLiveness(initial semantics.State, operations []Operation) *keyLiveness {
	if s, ok := initial.(*datatypes.Store); !ok || s.Layout != datatypes.InTransactions {
		return nil
	}
	l := &keyLiveness{dependents: map[string]int{}}
	for i := range operations {
		for _, a := range datatypes.InTransactions.Accesses(operations[i].Input) {
			if dependsOnKey(&operations[i], a) {
				l.dependents[a.Key]++
			}
		}
	}
	return l
}

// dependsOnKey reports whether the outcome of an operation depends on the value at an access's key.
func dependsOnKey(o *Operation, a datatypes.Access) bool {
	return a.Verb != "write" && a.Verb != "delete" && (a.Verb != "read" || !o.Pending())
}

// release records that an operation has taken effect everywhere, and returns those of its keys that
// are dead.
func (l *keyLiveness) release(o *Operation) (dead []string) {
	for _, a := range datatypes.InTransactions.Accesses(o.Input) {
		if dependsOnKey(o, a) {
			l.dependents[a.Key]--
		}
		if l.dependents[a.Key] == 0 {
			dead = append(dead, a.Key)
		}
	}
	return dead
}

// resetKeys resets keys to their default value in all configurations.
func (f *justInTime) resetKeys(keys []string) {
	f.next.reset()
	for _, c := range f.now.items {
		s := f.automaton.states[c.state].(*datatypes.Store)
		if slices.ContainsFunc(keys, s.IsWritten) {
			s = s.Clone().(*datatypes.Store)
			for _, key := range keys {
				s.Set(key, s.Default)
			}
			c.state = f.automaton.number(s)
		}
		f.next.add(c, f.pending)
	}
	f.now, f.next = f.next, f.now
}

// closePending closes the operations without a response that have taken effect in every
// configuration. They would otherwise stay open to the end of the history.
func (f *justInTime) closePending() {
	settled := f.pending
	for _, c := range f.now.items {
		if settled = settled.minus(settled.minus(c.done)); settled == (bitSet{}) { // an intersection
			return
		}
	}
	f.pending = f.pending.minus(settled)
	for i := range f.now.items {
		f.now.items[i].done = f.now.items[i].done.minus(settled)
	}
	for _, o := range slices.Clone(f.open) {
		if settled.has(f.bitOf[o]) {
			f.closeOperation(o)
		}
	}
}

// A risingCounter is a part of a history that consists of reads and positive increments of one
// counter. Increments commute, so one without a response can be delayed until just before the
// response that shows it. The search need not try it unless an open operation saw at least the new
// value.
type risingCounter struct {
	key  string
	seen []int64 // the value that each operation saw, or math.MinInt64
}

// newRisingCounter returns nil if the operations are not of that form.
func newRisingCounter(initial semantics.State, operations []Operation) *risingCounter {
	s, ok := initial.(*datatypes.Store)
	if !ok {
		return nil
	}
	c := parseCounter(s, operations)
	if c == nil || !c.rising || s.Value(c.key).Text == optext.Nil { // Adding 0 to nil changes it.
		return nil
	}
	r := &risingCounter{c.key, slices.Repeat([]int64{math.MinInt64}, len(operations))}
	for _, observed := range c.observations {
		r.seen[observed.operation] = observed.before
	}
	return r
}

// readCouldSee reports whether an open operation that has not taken effect saw at least the value
// of a state.
func (f *justInTime) readCouldSee(c configuration, state int32) bool {
	value, _ := strconv.ParseInt(f.automaton.states[state].(*datatypes.Store).Value(f.counter.key).Text, 10, 64)
	return slices.ContainsFunc(f.open, func(o int32) bool {
		return f.counter.seen[o] >= value && !c.done.has(f.bitOf[o])
	})
}
