package linear

import (
	"math"
	"math/bits"
	"slices"
)

// A frontier searches for a linearization in one pass over a history. After each event it holds
// every configuration that explains the responses so far: a state, and the set of open operations
// that have taken effect. An operation takes effect just in time, when it returns or when another
// response requires it (Lowe, Testing for linearizability, 2017). The search therefore needs little
// memory for a long history, and stops at the first response that no order explains.
type frontier struct {
	machine    *automaton
	operations []Operation
	inputs     []int32    // by operation: the index of its input in the automaton
	observers  []bool     // by operation: whether it changes nothing, like a read
	keys       [][]string // by input; nil unless an operation can use several keys
	places     []uint8    // by operation: its bit in a set, while it is open
	free       set        // unused bits
	pending    set        // bits of the open operations that never return
	open       []int32    // operations that were invoked and are not retired
	now        configurations
	next       configurations
	work       configurations
	effort     *effort              // remaining steps
	progress   func(operations int) // called with the number read since the last call; may be nil
	liveness   *keyLiveness         // may be nil
	counter    *risingCounter       // may be nil
	versions   []int64              // the result of recordedVersions; may be nil
	wildcard   *wildcard            // may be nil

	// An optimistic frontier applies operations without a response only when it has to, and then as
	// few as possible. It can find an order quickly, but its Violation proves nothing.
	optimistic bool
}

const progressEvery = 1 << 12

// These limits bound the memory of a frontier.
const (
	maxConfigurations = 1 << 18
	maxStateBytes     = 256 << 20
)

// A set is a bit set of open operations.
type set [4]uint64

func (s set) has(i uint8) bool { return s[i/64]>>(i%64)&1 == 1 }
func (s *set) put(i uint8)     { s[i/64] |= 1 << (i % 64) }
func (s *set) drop(i uint8)    { s[i/64] &^= 1 << (i % 64) }

func (s set) minus(other set) set {
	for i := range s {
		s[i] &^= other[i]
	}
	return s
}

func (s set) within(other set) bool { return s.minus(other) == set{} }

// take removes and returns the lowest bit, if there is one.
func (s *set) take() (place uint8, ok bool) {
	for i, w := range s {
		if w != 0 {
			place = uint8(i*64 + bits.TrailingZeros64(w))
			s.drop(place)
			return place, true
		}
	}
	return 0, false
}

type configuration struct {
	state    int32 // index in the automaton
	wildcard int32 // the effect of the wildcard, or 0 if it has had none
	done     set   // open operations that have taken effect
}

func (c configuration) ignoring(pending set) configuration {
	c.done = c.done.minus(pending)
	return c
}

// configurations is a set without dominated members: of two that differ only in which pending
// operations took effect, the one with a subset of them suffices.
type configurations struct {
	items    []configuration
	index    map[configuration][]set // groups items that differ only in pending bits; nil while there are few
	compared int                     // comparisons that have not been charged yet
}

const few = 8

func (c *configurations) reset() { c.items, c.index = c.items[:0], nil }

func (c *configurations) add(x configuration, pending set) {
	if len(c.items) < few {
		for _, y := range c.items {
			if y.state == x.state && y.ignoring(pending) == x.ignoring(pending) && y.done.within(x.done) {
				return
			}
		}
		c.items = append(c.items, x)
		return
	}
	if c.index == nil {
		c.index = map[configuration][]set{}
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

// newFrontier starts a search. The operations must be in order of invocation.
func newFrontier(machine string, initial state, operations []Operation, left *effort) *frontier {
	t := traitsOf(machine)
	f := &frontier{machine: newAutomaton(initial, left.budget), operations: operations, effort: left,
		inputs: make([]int32, len(operations)), places: make([]uint8, len(operations)),
		observers: make([]bool, len(operations)), versions: recordedVersions(initial, operations),
		liveness: newKeyLiveness(initial, operations), counter: newRisingCounter(initial, operations)}
	left.budget.spend(len(operations))
	for i := range f.free {
		f.free[i] = ^uint64(0)
	}
	numbers := make(map[string]int32)
	for i := range operations {
		input := operations[i].Input
		key := input
		if t.hasOwnQueries() && t.readOnly(input) { // respond also looks at the output
			key += "\x00" + operations[i].Output
		}
		number, known := numbers[key]
		if !known {
			number = int32(len(numbers))
			numbers[key] = number
			f.machine.inputs = append(f.machine.inputs, &operations[i])
			f.machine.reads = append(f.machine.reads, t.readOnly(input))
			if t.tied {
				f.keys = append(f.keys, t.keys(input))
			}
		}
		f.inputs[i] = number
		f.observers[i] = f.machine.reads[number] || t.isRefusal(&operations[i])
	}
	f.now.items = []configuration{{}}
	return f
}

// run returns the verdict and, for a violation, the index of the first operation whose response no
// order explains. Unknown means that a limit was reached. If observe is not nil, it is called after
// each event and may stop the search.
func (f *frontier) run(observe func(position int64) (more bool)) (Verdict, int) {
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

func (f *frontier) call(o int32) bool {
	place, ok := f.free.take()
	if !ok {
		return false
	}
	f.places[o] = place
	f.open = append(f.open, o)
	if f.operations[o].Pending() {
		f.pending.put(place)
	}
	if f.observers[o] {
		for i := range f.now.items {
			f.settle(&f.now.items[i], o)
		}
	}
	return true
}

// settle linearizes a read or a refusal if the state gives its response. It changes nothing, so
// doing that early loses no order.
func (f *frontier) settle(c *configuration, read int32) {
	if _, output := f.machine.step(c.state, f.inputs[read]); output == f.operations[read].Output {
		c.done.put(f.places[read])
	}
}

// answer advances past the response of o. It keeps the configurations in which o has taken effect,
// and adds those in which it does so now, perhaps after others. It reports false if a limit is
// reached.
func (f *frontier) answer(o int32) bool {
	related := f.open
	if f.keys != nil {
		related = f.related(o)
	}
	if f.optimistic {
		answered := slices.DeleteFunc(slices.Clone(related), func(p int32) bool { return f.operations[p].Pending() })
		if !f.explore(o, answered, math.MaxInt) || len(f.next.items) == 0 && !f.explore(o, related, 1) {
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
	f.retire(o)
	f.retirePending()
	f.machine.forget(f.now.items)
	return true
}

// explore fills next with configurations in which o has taken effect, after any of the candidates.
// It stops early once it has enough, and reports false if it runs out of effort or memory.
func (f *frontier) explore(o int32, candidates []int32, enough int) bool {
	if !f.effort.budget.spend(len(f.now.items)) {
		return false
	}
	place := f.places[o]
	f.next.reset()
	f.work.reset()
	for _, c := range f.now.items {
		f.sort(c, place)
	}
	for i := 0; i < len(f.work.items) && len(f.next.items) < enough; i++ {
		c := f.work.items[i]
		cost := 1 + len(candidates)*(1+tableSize(f.machine.states[c.state])/8)
		if i+len(f.next.items) > maxConfigurations || f.machine.bytes > maxStateBytes || !f.effort.spend(cost) {
			return false
		}
		nextVersion := f.nextVersion(c)
		for _, p := range candidates {
			if f.versions != nil && f.versions[p] > nextVersion {
				continue
			}
			if after, ok := f.effect(c, p); ok {
				f.sort(after, place)
			}
		}
		const comparisonsPerStep = 32
		f.effort.budget.spend((f.work.compared + f.next.compared) / comparisonsPerStep)
		f.work.compared, f.next.compared = 0, 0
	}
	return true
}

// retire closes an operation that has taken effect in every configuration.
func (f *frontier) retire(o int32) {
	f.open = slices.DeleteFunc(f.open, func(p int32) bool { return p == o })
	f.free.put(f.places[o])
	if f.liveness == nil {
		return
	}
	if dead := f.liveness.retire(&f.operations[o]); len(dead) > 0 {
		f.resetKeys(dead)
	}
}

// sort adds a configuration to next if the operation with the given bit has taken effect, and
// otherwise to work.
func (f *frontier) sort(c configuration, place uint8) {
	if c.done.has(place) {
		c.done.drop(place)
		f.next.add(c, f.pending)
	} else {
		f.work.add(c, f.pending)
	}
}

// effect linearizes an open operation. Pending operations with equal inputs are interchangeable, so
// they are tried only in order of invocation.
func (f *frontier) effect(c configuration, p int32) (configuration, bool) {
	place, o := f.places[p], &f.operations[p]
	if c.done.has(place) {
		return c, false
	}
	state, output := f.machine.step(c.state, f.inputs[p])
	switch {
	case o.Pending():
		if state == c.state || f.firstAlike(c, p) != p || f.counter != nil && !f.readCouldSee(c, state) {
			return c, false
		}
	case f.wildcard != nil && p == f.wildcard.operation:
		effect := wildcardEffect{output: output}
		if !f.machine.reads[f.inputs[p]] {
			effect.before = f.machine.states[c.state]
		}
		c.wildcard = f.wildcard.number(effect)
	case output != o.Output:
		return c, false
	}
	c.done.put(place)
	if state != c.state {
		c.state = state
		for _, r := range f.open {
			if f.observers[r] && !c.done.has(f.places[r]) {
				f.settle(&c, r)
			}
		}
	}
	return c, true
}

func (f *frontier) firstAlike(c configuration, p int32) int32 {
	for _, q := range f.open {
		if f.inputs[q] == f.inputs[p] && f.operations[q].Pending() && !c.done.has(f.places[q]) {
			return q
		}
	}
	return p
}

// related returns the open operations that can influence the response of o: those that share a key
// with it, directly or transitively.
func (f *frontier) related(o int32) []int32 {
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

// An automaton interns the states of a machine, and caches its transitions.
type automaton struct {
	inputs []*Operation // the first with each input
	reads  []bool       // by input: whether it is read-only
	states []state
	known  map[uint64][]int32 // states by hash
	steps  map[transition]result
	bytes  int // estimated size of states
	kept   int // bytes after the last call of forget
	budget *budget
}

type transition struct{ state, input int32 }

type result struct {
	state  int32
	output string
}

func newAutomaton(initial state, b *budget) *automaton {
	a := &automaton{known: map[uint64][]int32{}, steps: map[transition]result{}, budget: b}
	a.number(initial)
	return a
}

func (a *automaton) number(s state) int32 {
	h := s.hash()
	for _, i := range a.known[h] {
		if a.states[i].equal(s) {
			return i
		}
	}
	i := int32(len(a.states))
	a.states, a.known[h] = append(a.states, s), append(a.known[h], i)
	a.bytes += footprint(s)
	return i
}

// transitionCost is the number of steps that applying an operation and interning the state takes.
const transitionCost = 8

func (a *automaton) step(from, input int32) (to int32, output string) {
	t := transition{from, input}
	r, known := a.steps[t]
	if !known {
		s := a.states[from]
		a.budget.spend(transitionCost + copyCost(s)) // The frontier notices an exhausted budget at its next step.
		if !a.reads[input] {
			s = s.clone()
		}
		r = result{from, respond(s, a.inputs[input], a.reads[input])}
		if !a.reads[input] {
			r.state = a.number(s)
		}
		a.steps[t] = r
	}
	return r.state, r.output
}

// The cache is full when it has grown by this many steps or bytes.
const (
	manySteps = 1 << 16
	manyBytes = 16 << 20
)

// forget empties a full cache, except for the states that are still needed.
func (a *automaton) forget(needed []configuration) {
	if len(a.steps) < manySteps && a.bytes < 2*a.kept+manyBytes || len(needed) > manySteps/4 {
		return
	}
	states := a.states
	a.states, a.known, a.steps = nil, map[uint64][]int32{}, map[transition]result{}
	a.bytes = 0
	for i := range needed {
		needed[i].state = a.number(states[needed[i].state])
	}
	a.kept = a.bytes
}
