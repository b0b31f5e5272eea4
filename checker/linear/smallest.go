package linear

import (
	"maps"
	"slices"
	"sort"
	"time"

	"multipaxos/internal/ddmin"
)

// This file reduces a history that is not linearizable to a few operations that still are not, so
// that a person can verify the violation.

// Limits of the search for a minimal subhistory.
const (
	contextSize  = 200 // operations before the invalid response at which it starts
	smallEnough  = 6   // size at which a subhistory is easy to read
	maxAttempts  = 1000
	explainTime  = 5 * time.Second // budget of the whole minimization
	searchTime   = time.Second / 4 // budget of each search within it
	conflictTime = time.Second / 10
)

// A start is a point of the history at which only one configuration is possible.
type start struct {
	position   int64 // index of the event
	state      state
	operations []Operation // open operations that have not taken effect
}

// An explanation describes the first response that no order explains.
type explanation struct {
	bad *Operation // nil if the budget did not suffice to find it
	expectation
	smallest *Smallest
}

// explain finds the first invalid response. The search may have stopped at another one, because it
// took later responses into account. The ignored operations cannot change the verdict, but may
// allow further responses: see [parsed.ignoredBy].
func explain(machine string, initial state, operations, ignored []Operation, bad int, b *budget) explanation {
	left := b.effort(stepsIn(explainTime))
	if e, known := explainInferred(machine, initial, operations, ignored, left); known {
		return e
	}
	answered := answeredInTime(operations)
	from, first := 0, len(operations) // the first candidate response, and the first operation open at it
	if bad >= 0 {
		from = slices.Index(answered, bad)
		first = slices.IndexFunc(operations, func(o Operation) bool {
			return !o.Pending() && o.Return >= operations[bad].Return
		})
	}
	far := start{-1, initial, nil}
	if bad >= 0 && first > contextSize {
		far = lastStart(machine, initial, operations, operations[first-contextSize].Call, b)
	}
	before := func(i int) []Operation { return far.after(until(operations, operations[answered[i]].Return)) }
	at := from + firstOf(len(answered)-from, func(i int) bool {
		sought, _ := relevant(machine, before(from+i), b)
		return impossible(machine, far.state, sought, b)
	})
	switch {
	case at == len(answered) && bad < 0:
		return explanation{}
	case at == len(answered):
		return explanation{bad: &operations[bad]}
	}
	e := explanation{bad: &operations[answered[at]]}
	sought, _ := relevant(machine, before(at), b)
	e.expectation = searchValid(machine, initial, far, operations, ignored, e.bad.Return, b)
	begin := far
	e.smallest = shrink(machine, sought, far.state, e.bad.Return, left)
	if bad >= 0 && len(e.smallest.Operations) > smallEnough {
		near := lastStart(machine, initial, operations, operations[first].Call, b)
		if all := near.after(until(operations, e.bad.Return)); impossible(machine, near.state, all, b) {
			if other := shrink(machine, all, near.state, e.bad.Return,
				left); len(other.Operations) < len(e.smallest.Operations) {
				e.smallest, begin = other, near
			}
		}
	}
	e.complete(machine, begin.state, until(merged(begin.after(operations), ignored), e.bad.Return), b)
	return e
}

// firstOf returns the lowest index below n for which a monotonic predicate holds, or n. It tries
// low indices first, because short prefixes are faster to check.
func firstOf(n int, impossible func(i int) bool) int {
	from, to := 0, 1
	for ; to < n && !impossible(to-1); to *= 2 {
		from = to
	}
	to = min(to, n)
	return from + sort.Search(to-from, func(i int) bool { return impossible(from + i) })
}

// impossible reports whether the operations can be shown to be non-linearizable within a budget.
func impossible(machine string, initial state, operations []Operation, b *budget) bool {
	verdict, _ := newFrontier(machine, initial, operations, b.effort(stepsIn(searchTime/2))).run(nil)
	if verdict == Unknown {
		verdict = search(machine, initial, operations, searchTime/2, b)
	}
	return verdict == Violation
}

// lastStart returns the last start before an event.
func lastStart(machine string, initial state, operations []Operation, before int64, b *budget) start {
	last := start{-1, initial, nil}
	f := newFrontier(machine, initial, operations, b.effort(stepsIn(searchTime)))
	f.run(func(position int64) bool {
		if len(f.now.items) == 1 && position < before {
			last = f.start(position)
		}
		return position < before
	})
	return last
}

// until returns the prefix of a history up to an event. Calls that return later become pending.
func until(operations []Operation, end int64) []Operation {
	var before []Operation
	for _, o := range operations {
		if o.Call > end {
			break
		}
		if o.Return > end {
			o.Return, o.Output, o.Slot, o.Before = Infinity, "", 0, 0
		}
		before = append(before, o)
	}
	return before
}

// start describes a frontier with one configuration.
func (f *frontier) start(position int64) start {
	c := f.now.items[0]
	s := start{position: position, state: f.machine.states[c.state]}
	for _, o := range f.open {
		if !c.done.has(f.places[o]) {
			s.operations = append(s.operations, f.operations[o])
		}
	}
	return s
}

// after returns the operations that had not taken effect at the start.
func (s start) after(operations []Operation) []Operation {
	all := slices.Clone(s.operations)
	for _, o := range operations {
		if o.Call > s.position {
			all = append(all, o)
		}
	}
	return all
}

// shrink removes operations while the rest stays non-linearizable. It removes only reads, refusals
// and unread writes: a linearization of all operations would remain valid without them, so the rest
// proves the violation.
func shrink(machine string, operations []Operation, initial state, end int64, left *effort) *Smallest {
	operations, _ = relevant(machine, operations, left.budget)
	operations = smallConflict(machine, operations, initial, end, left)
	attempts := 0
	more := func() bool { return attempts < maxAttempts && left.left > 0 && !left.exhausted() }
	for before := len(operations) + 1; len(operations) < before; {
		before = len(operations)
		all, optional := operations, removable(machine, operations, end, left.budget)
		ddmin.Reduce(optional, more, func(kept []int) ([]int, bool) {
			attempts++
			rest := without(all, slices.DeleteFunc(slices.Clone(optional), func(i int) bool {
				_, keep := slices.BinarySearch(kept, i)
				return keep
			}))
			if !soonImpossible(machine, initial, rest, left) {
				return nil, false
			}
			operations = rest
			return kept, true
		})
	}
	return &Smallest{Initial: formatState(initial), Operations: operations, initial: initial}
}

// soonImpossible is like impossible, with a small share of the budget.
func soonImpossible(machine string, initial state, operations []Operation, left *effort) bool {
	share := left.budget.effort(min(left.left, quickSteps(operations)))
	left.left -= share.left
	verdict, _ := newFrontier(machine, initial, operations, share).run(nil)
	left.left += max(0, share.left)
	return verdict == Violation
}

// smallConflict tries the invalid response together with one other operation and the writes of the
// values that they read. It returns the first such set that is not linearizable.
func smallConflict(machine string, operations []Operation, initial state, end int64, available *effort) []Operation {
	t := traitsOf(machine)
	wrong := slices.IndexFunc(operations, func(o Operation) bool { return o.Return == end })
	if t.valueAccesses == nil || wrong < 0 {
		return operations
	}
	accesses, writers := make([][]valueAccess, len(operations)), map[valueAccess][]int{}
	for i := range operations {
		o := &operations[i]
		accesses[i] = t.valueAccesses(o.Input, o.Output, !o.Pending())
		for _, a := range accesses[i] {
			if a.dependsOnOldValue() {
				return operations
			}
			if a.kind == writeAccess {
				writers[a.matchingRead()] = append(writers[a.matchingRead()], i)
			}
		}
	}
	for i := len(operations) - 1; i >= max(0, len(operations)-contextSize) && !available.budget.exhausted(); i-- {
		in, next := map[int]bool{}, []int{wrong, i}
		for len(next) > 0 && len(in) < len(operations)/2 && available.budget.spend(1) {
			j := next[0]
			if next = next[1:]; in[j] {
				continue
			}
			in[j] = true
			for _, a := range accesses[j] {
				if a.kind == readAccess {
					next = append(next, writers[a]...)
				}
			}
		}
		var some []Operation
		for _, j := range slices.Sorted(maps.Keys(in)) {
			some = append(some, operations[j])
		}
		if len(next) == 0 && soonImpossible(machine, initial, some, available) {
			return some
		}
	}
	return operations
}

// removable lists the operations that shrink may remove.
func removable(machine string, operations []Operation, end int64, b *budget) []int {
	t := traitsOf(machine)
	var all []int
	for i := range operations {
		if o := &operations[i]; o.Return != end && (t.readOnly(o.Input) || t.isRefusal(o)) {
			all = append(all, i)
		}
	}
	if t.valueAccesses != nil {
		all = append(all, t.unreadWrites(operations, func(o *Operation) bool { return o.Return != end }, b)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
