package slotless

import (
	"math"
	"math/bits"
	"slices"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// This file has the main search for a linearization, which takes one pass over a history. An
// operation is open from its call until it has certainly taken effect. After each event, the search
// holds every configuration that explains the responses so far: a state, and the set of open
// operations that have taken effect.
//
// An operation takes effect just in time: when it returns, or when another response requires it
// (Lowe, Testing for linearizability, 2017). The search therefore needs little memory for a long
// history, and stops at the first response that no order explains.
//
// An operation is pending if it never gets a response. A refusal is a write whose response says
// that it changed nothing. The automaton numbers the states, and caches what each input does to
// them. prune.go has the reductions that use the fields liveness and counter.

// A justInTime is a search in progress. It names operations by their indices.
type justInTime struct {
	automaton      *automaton
	operations     []Operation
	inputs         []int32              // by operation: the index of its input in the automaton
	changesNothing []bool               // by operation: whether it changes nothing, like a read
	keys           [][]string           // by input; nil unless an operation can use several keys
	bitOf          []uint8              // by operation: its bit in a set, while it is open
	free           bitSet               // unused bits
	pending        bitSet               // bits of the open operations that never return
	open           []int32              // operations that were invoked, and may still take effect
	now            configurations       // those that explain the responses so far
	next           configurations       // those that also explain the response that is being processed
	waiting        configurations       // those in which the operation of that response has yet to take effect
	allowance      *work.Allowance      // remaining steps
	progress       func(operations int) // called with the number read since the last call; may be nil
	liveness       *keyLiveness         // nil unless the model has transactions
	counter        *risingCounter       // nil unless the operations only read and increment a counter
	versions       []int64              // by operation: the version that it returned; see versions.go
	wildcard       *wildcard            // nil unless the search is for the valid responses of an operation

	// An optimistic search applies operations without a response only when it has to, and then as
	// few as possible. It can find an order quickly, but its Violation proves nothing.
	optimistic bool
}

// progressEvery is the number of responses between two reports of progress.
const progressEvery = 1 << 12

// These limits bound the memory of the just-in-time search.
const (
	maxConfigurations = 1 << 18
	maxStateBytes     = 256 << 20
)

// A bitSet is a set of open operations, each of which has one bit.
type bitSet [4]uint64

func (s bitSet) has(i uint8) bool { return s[i/64]>>(i%64)&1 == 1 }
func (s *bitSet) put(i uint8)     { s[i/64] |= 1 << (i % 64) }
func (s *bitSet) drop(i uint8)    { s[i/64] &^= 1 << (i % 64) }

func (s bitSet) minus(other bitSet) bitSet {
	for i := range s {
		s[i] &^= other[i]
	}
	return s
}

func (s bitSet) within(other bitSet) bool { return s.minus(other) == bitSet{} }

// take removes and returns the lowest bit, if there is one.
func (s *bitSet) take() (bit uint8, ok bool) {
	for i, w := range s {
		if w != 0 {
			bit = uint8(i*64 + bits.TrailingZeros64(w))
			s.drop(bit)
			return bit, true
		}
	}
	return 0, false
}

// A configuration is one way in which the system may have behaved so far.
type configuration struct {
	state    int32  // index in the automaton
	wildcard int32  // names the response of the search's wildcard, or is 0 until that takes effect
	done     bitSet // open operations that have taken effect
}

// ignoring returns the configuration without the pending operations that have taken effect.
func (c configuration) ignoring(pending bitSet) configuration {
	c.done = c.done.minus(pending)
	return c
}

// configurations is a set without dominated members: of two that differ only in which pending
// operations took effect, the one with a subset of them suffices.
type configurations struct {
	items    []configuration
	index    map[configuration][]bitSet // groups items that differ only in pending bits; nil while there are few
	compared int                        // comparisons that the budget has not paid for yet
}

// maxScanned is the number of configurations up to which a scan is faster than an index.
const maxScanned = 8

func (c *configurations) reset() { c.items, c.index = c.items[:0], nil }

// add adds a configuration, unless a member dominates it.
func (c *configurations) add(x configuration, pending bitSet) {
	if len(c.items) < maxScanned {
		for _, y := range c.items {
			if y.state == x.state && y.ignoring(pending) == x.ignoring(pending) && y.done.within(x.done) {
				return
			}
		}
		c.items = append(c.items, x)
		return
	}
	if c.index == nil {
		c.index = map[configuration][]bitSet{}
		for _, y := range c.items {
			key := y.ignoring(pending)
			c.index[key] = append(c.index[key], y.done)
		}
	}
	key := x.ignoring(pending)
	known := c.index[key]
	c.compared += len(known)
	for _, done := range known {
		if done.within(x.done) {
			return
		}
	}
	c.index[key] = append(known, x.done)
	c.items = append(c.items, x)
}

// newJustInTime starts a search. The operations must be in order of invocation.
func newJustInTime(model *semantics.Model, initial semantics.State, operations []Operation,
	left *work.Allowance) *justInTime {
	f := &justInTime{automaton: newAutomaton(initial, left.Budget), operations: operations, allowance: left,
		inputs: make([]int32, len(operations)), bitOf: make([]uint8, len(operations)),
		changesNothing: make([]bool, len(operations)), versions: recordedVersions(initial, operations),
		liveness: newKeyLiveness(initial, operations), counter: newRisingCounter(initial, operations)}
	left.Budget.Spend(len(operations))
	for i := range f.free {
		f.free[i] = ^uint64(0)
	}
	numbers := make(map[string]int32)
	for i := range operations {
		input := operations[i].Input
		key := input
		if model.HasOwnQueries && model.ReadOnly(input) { // semantics.Respond also looks at the output
			key += "\x00" + operations[i].Output
		}
		number, known := numbers[key]
		if !known {
			number = int32(len(numbers))
			numbers[key] = number
			f.automaton.inputs = append(f.automaton.inputs, &operations[i])
			f.automaton.reads = append(f.automaton.reads, model.ReadOnly(input))
			if model.SpansKeys {
				f.keys = append(f.keys, model.Keys(input))
			}
		}
		f.inputs[i] = number
		f.changesNothing[i] = f.automaton.reads[number] || isRefusal(model, &operations[i])
	}
	f.now.items = []configuration{{}} // the initial state, in which nothing has taken effect
	return f
}

// run returns the verdict and, for a violation, the index of the first operation whose response no
// order explains. Unknown means that a limit was reached. If observe is not nil, it is called after
// each event and may stop the search.
func (f *justInTime) run(observe func(position int64) (more bool)) (Verdict, int) {
	called := int32(0)
	for i, answered := range answeredInTime(f.operations) {
		o := int32(answered)
		if f.progress != nil && i%progressEvery == progressEvery-1 {
			f.progress(progressEvery)
		}
		for ; int(called) < len(f.operations) && f.operations[called].Call < f.operations[o].Return; called++ {
			if !f.call(called) {
				return Unknown, -1
			}
			if observe != nil && !observe(f.operations[called].Call) {
				return Unknown, -1
			}
		}
		if !f.answer(o) {
			return Unknown, -1
		}
		if len(f.now.items) == 0 {
			return Violation, int(o)
		}
		if observe != nil && !observe(f.operations[o].Return) {
			return Unknown, -1
		}
	}
	return Linearizable, -1
}

// call opens an operation. It reports false if too many operations are open.
func (f *justInTime) call(o int32) bool {
	if f.optimistic && f.free == (bitSet{}) {
		f.abandonOldest()
	}
	bit, ok := f.free.take()
	if !ok {
		return false
	}
	f.bitOf[o] = bit
	f.open = append(f.open, o)
	if f.operations[o].Pending() {
		f.pending.put(bit)
	}
	if f.changesNothing[o] {
		for i := range f.now.items {
			f.applyIfFits(&f.now.items[i], o)
		}
	}
	return true
}

// abandonOldest frees the bit of the oldest pending operation, which then never takes effect unless
// it already has. That loses orders, so only an optimistic search may do it.
func (f *justInTime) abandonOldest() {
	i := slices.IndexFunc(f.open, func(o int32) bool { return f.operations[o].Pending() })
	if i < 0 {
		return
	}
	bit := f.bitOf[f.open[i]]
	f.pending.drop(bit)
	for j := range f.now.items {
		f.now.items[j].done.drop(bit)
	}
	f.closeOperation(f.open[i])
}

// applyIfFits linearizes a read or a refusal if the state gives its response. It changes nothing,
// so doing that early loses no order.
func (f *justInTime) applyIfFits(c *configuration, read int32) {
	if _, output := f.automaton.step(c.state, f.inputs[read]); output == f.operations[read].Output {
		c.done.put(f.bitOf[read])
	}
}

// answer advances past the response of o. It keeps the configurations in which o has taken effect,
// and adds those in which it does so now, perhaps after others. It reports false if a limit is
// reached.
func (f *justInTime) answer(o int32) bool {
	related := f.open
	if f.keys != nil {
		related = f.related(o)
	}
	if f.optimistic {
		answered := slices.DeleteFunc(slices.Clone(related), func(p int32) bool { return f.operations[p].Pending() })
		if !f.explore(o, answered, math.MaxInt) {
			return false
		}
		needsPending := len(f.next.items) == 0
		if needsPending && !f.explore(o, related, 1) {
			return false
		}
	} else if !f.explore(o, related, math.MaxInt) {
		return false
	}
	if len(f.next.items) == 0 {
		f.now.reset()
		return true
	}
	f.now, f.next = f.next, f.now
	f.closeOperation(o)
	f.closePending()
	f.automaton.forget(f.now.items)
	return true
}

// explore fills next with configurations in which o has taken effect, after any of the candidates.
// It stops early once it has enough, and reports false if it runs out of steps or memory.
func (f *justInTime) explore(o int32, candidates []int32, enough int) bool {
	if !f.allowance.Budget.Spend(len(f.now.items)) {
		return false
	}
	bit := f.bitOf[o]
	f.next.reset()
	f.waiting.reset()
	for _, c := range f.now.items {
		f.classify(c, bit)
	}
	for i := 0; i < len(f.waiting.items) && len(f.next.items) < enough; i++ {
		c := f.waiting.items[i]
		// Each candidate costs a step, and one more for every 8 keys that a copy of the state has.
		cost := 1 + len(candidates)*(1+semantics.CopiedKeys(f.automaton.states[c.state])/8)
		if i+len(f.next.items) > maxConfigurations || f.automaton.bytes > maxStateBytes || !f.allowance.Spend(cost) {
			return false
		}
		nextVersion := f.nextVersion(c)
		for _, p := range candidates {
			if f.versions != nil && f.versions[p] > nextVersion { // A write with a lower version must come first.
				continue
			}
			if after, ok := f.apply(c, p); ok {
				f.classify(after, bit)
			}
		}
		const comparisonsPerStep = 32
		f.allowance.Budget.Spend((f.waiting.compared + f.next.compared) / comparisonsPerStep)
		f.waiting.compared, f.next.compared = 0, 0
	}
	return true
}

// closeOperation closes an operation that has taken effect in every configuration.
func (f *justInTime) closeOperation(o int32) {
	f.open = slices.DeleteFunc(f.open, func(p int32) bool { return p == o })
	f.free.put(f.bitOf[o])
	if f.liveness == nil {
		return
	}
	if dead := f.liveness.release(&f.operations[o]); len(dead) > 0 {
		f.resetKeys(dead)
	}
}

// classify adds a configuration to next if the operation with the given bit has taken effect, and
// otherwise to waiting.
func (f *justInTime) classify(c configuration, bit uint8) {
	if c.done.has(bit) {
		c.done.drop(bit)
		f.next.add(c, f.pending)
	} else {
		f.waiting.add(c, f.pending)
	}
}

// apply linearizes an open operation. Pending operations with equal inputs are interchangeable, so
// they are tried only in order of invocation.
func (f *justInTime) apply(c configuration, p int32) (configuration, bool) {
	bit, o := f.bitOf[p], &f.operations[p]
	if c.done.has(bit) {
		return c, false
	}
	state, output := f.automaton.step(c.state, f.inputs[p])
	switch {
	case o.Pending():
		if state == c.state || f.firstAlike(c, p) != p {
			return c, false
		}
		if f.counter != nil && !f.readCouldSee(c, state) {
			return c, false
		}
	case f.wildcard != nil && p == f.wildcard.operation: // Any response is accepted, and noted.
		effect := wildcardEffect{output: output}
		if !f.automaton.reads[f.inputs[p]] {
			effect.before = f.automaton.states[c.state]
		}
		c.wildcard = f.wildcard.number(effect)
	case output != o.Output:
		return c, false
	}
	c.done.put(bit)
	if state != c.state {
		c.state = state
		for _, r := range f.open {
			if f.changesNothing[r] && !c.done.has(f.bitOf[r]) {
				f.applyIfFits(&c, r)
			}
		}
	}
	return c, true
}

// firstAlike returns the first pending operation with the input of p that has not taken effect.
func (f *justInTime) firstAlike(c configuration, p int32) int32 {
	for _, q := range f.open {
		if f.inputs[q] == f.inputs[p] && f.operations[q].Pending() && !c.done.has(f.bitOf[q]) {
			return q
		}
	}
	return p
}

// related returns the open operations that can influence the response of o: those that share a key
// with it, directly or transitively.
func (f *justInTime) related(o int32) []int32 {
	keys := map[string]bool{}
	for _, key := range f.keys[f.inputs[o]] {
		keys[key] = true
	}
	taken := make([]bool, len(f.open))
	var related []int32
	for grown := true; grown; {
		grown = false
		for i, p := range f.open {
			if taken[i] || !slices.ContainsFunc(f.keys[f.inputs[p]], func(key string) bool { return keys[key] }) {
				continue
			}
			taken[i], grown = true, true
			related = append(related, p)
			for _, key := range f.keys[f.inputs[p]] {
				keys[key] = true
			}
		}
	}
	return related
}
