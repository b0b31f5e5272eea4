package linear

import (
	"slices"

	"multipaxos/internal/ddmin"
)

// A minimal subhistory proves that a response is wrong, but may lack the operations that tell the
// right one. After the writes of 1, 2 and 3, the first two refute a read of 1, whereas the report
// expects 3. This file adds such operations, so that a reader can verify all of the report.

const (
	maxAdded      = 6      // operations by which a subhistory may grow
	maxCandidates = 10_000 // latest operations among which those are sought
)

// A completion searches for the operations that a subhistory lacks.
type completion struct {
	machine string
	initial state
	wrong   Operation
	listed  []string    // the expected outputs that a report lists
	part    []Operation // the subhistory, with its responses as they were recorded
	others  []Operation // the operations that may be added, in order of invocation
	left    *effort

	writers map[valueAccess][]Operation // those among the others, by the read that would return their value
}

// complete extends e.smallest until the expectation follows from it. The candidates are the
// operations up to the invalid response, which begin in the given state. If too many of them would
// be needed, it marks e.smallest as incomplete.
func (e *explanation) complete(machine string, initial state, candidates []Operation, b *budget) {
	if len(e.outputs) == 0 {
		return
	}
	listed := e.outputs[:min(len(e.outputs), maxListed)]
	c := completion{machine: machine, initial: initial, wrong: *e.bad, listed: listed}
	c.sort(candidates, e.smallest.Operations, b)

	// A subhistory lacks constraints, and so may allow more than the history. At best it does not.
	sorted := slices.Sorted(slices.Values(e.outputs))
	noOtherOutput := func(got expectation) bool { return missing(sorted, got.outputs) == nil }
	noOtherState := func(got expectation) bool { return e.states == nil || missing(e.states, got.states) == nil }
	demands := []func(expectation) bool{
		func(got expectation) bool { return noOtherOutput(got) && noOtherState(got) },
		noOtherOutput,
		nil,
	}
	if e.isPartial { // The other outputs are unknown, and the search for them would give up again.
		demands = demands[len(demands)-1:]
	}
	for _, agrees := range demands {
		c.left = b.effort(stepsIn(searchTime))
		operations := c.find(agrees)
		if operations == nil {
			continue
		}
		effort := b.effort(quickSteps(operations))
		if e.states != nil && !noOtherState(expectationAt(machine, initial, operations, c.wrong.Return, effort)) {
			e.states = nil // They would contradict those of the subhistory.
		}
		e.smallest = &Smallest{Initial: formatState(initial), Operations: operations, initial: initial}
		if len(c.listed) < len(e.outputs) { // A report only counts the others.
			c.listed, c.left = e.outputs, b.effort(stepsIn(searchTime))
			e.smallest.isIncomplete = !c.shows(operations, nil)
		}
		return
	}
	e.smallest.isIncomplete = true
}

// sort divides the candidates into those of the subhistory and the others.
func (c *completion) sort(candidates, subhistory []Operation, b *budget) {
	t, inPart := traitsOf(c.machine), map[int64]bool{c.wrong.Call: true}
	for _, o := range subhistory {
		inPart[o.Call] = true
	}
	for _, o := range candidates {
		if inPart[o.Call] {
			c.part = append(c.part, o)
		} else if !o.Pending() || !t.readOnly(o.Input) {
			c.others = append(c.others, o)
		}
	}
	c.others = c.others[max(0, len(c.others)-maxCandidates):]
	if t.valueAccesses == nil || !b.spend(accessCost*len(c.others)) {
		return
	}

	c.writers = map[valueAccess][]Operation{}
	for _, o := range c.others {
		for _, written := range t.valueAccesses(o.Input, o.Output, !o.Pending()) {
			if read := written.matchingRead(); written.kind == writeAccess {
				c.writers[read] = append(c.writers[read], o)
			}
		}
	}
}

// writersOf returns, for each value that an operation read, the other operations that wrote it.
func (c *completion) writersOf(o Operation) (writers [][]Operation) {
	if c.writers == nil {
		return nil
	}
	for _, s := range traitsOf(c.machine).valueAccesses(o.Input, o.Output, !o.Pending()) {
		if found := c.writers[s]; found != nil {
			writers = append(writers, found)
		}
	}
	return writers
}

// find returns a subhistory that shows the expectation, or nil. It tries the last writes of the
// expected values, and then ever more of the latest operations.
func (c *completion) find(agrees func(expectation) bool) []Operation {
	shows := func(operations []Operation) bool { return c.shows(operations, agrees) }
	suffices := func(added []Operation) bool { return c.hasItsWriters(added) && shows(c.with(added)) }
	if suffices(nil) {
		return c.part
	}

	attempts := [][]Operation{c.lastWritesOfExpected()}
	for n := 1; n/2 < min(len(c.others), contextSize); n *= 2 {
		attempts = append(attempts, c.others[max(0, len(c.others)-n):])
	}
	more := func() bool { return c.left.left > 0 && !c.left.exhausted() }
	for _, added := range attempts {
		if !more() || !suffices(added) {
			continue
		}
		for before := len(added) + 1; len(added) < before; {
			before = len(added)
			added = ddmin.Reduce(added, more, func(kept []Operation) ([]Operation, bool) {
				return kept, suffices(kept)
			})
		}
		if len(added) <= maxAdded {
			return c.withoutReplaced(added, shows)
		}
	}
	return nil
}

// shows reports whether some operations are not linearizable, but would be with each listed output
// in place of the invalid response. Unless agrees is nil, it must accept what they allow.
func (c *completion) shows(operations []Operation, agrees func(expectation) bool) bool {
	steps := min(c.left.left, (2+len(c.listed))*quickSteps(operations))
	share := c.left.budget.effort(steps)
	defer func() { c.left.left -= steps - share.left + len(operations) }()
	verdictWith := func(output string) Verdict {
		changed := slices.Clone(operations)
		changed[slices.IndexFunc(changed, c.wrong.isSameCall)].Output = output
		changed, _ = relevant(c.machine, changed, share.budget)
		verdict, _ := newFrontier(c.machine, c.initial, changed, share).run(nil)
		return verdict
	}
	for _, output := range c.listed {
		if verdictWith(output) != Linearizable {
			return false
		}
	}
	return verdictWith(c.wrong.Output) == Violation &&
		(agrees == nil || agrees(expectationAt(c.machine, c.initial, operations, c.wrong.Return, share)))
}

// hasItsWriters reports whether every write of a value that an added operation read is added too.
// Otherwise the subhistory would force an order that the history does not.
func (c *completion) hasItsWriters(added []Operation) bool {
	isMissing := func(o Operation) bool { return !slices.ContainsFunc(added, o.isSameCall) }
	for _, o := range added {
		for _, writers := range c.writersOf(o) {
			if slices.ContainsFunc(writers, isMissing) {
				return false
			}
		}
	}
	return true
}

// with returns the subhistory together with other operations.
func (c *completion) with(added []Operation) []Operation { return merged(c.part, added) }

// lastWritesOfExpected returns the last write of each value that the expected outputs show.
func (c *completion) lastWritesOfExpected() (writes []Operation) {
	corrected := c.wrong
	for _, corrected.Output = range c.listed {
		for _, writers := range c.writersOf(corrected) {
			writes = append(writes, writers[len(writers)-1])
		}
	}
	slices.SortFunc(writes, byCall)
	return slices.Compact(writes)
}

// withoutReplaced returns the subhistory with the added operations, and without those that they
// make unnecessary, such as the write of 2 above. It removes some only if all added operations are
// plain writes. Any other might lack the write that it depends on, and the rest would
// prove nothing.
func (c *completion) withoutReplaced(added []Operation, shows func([]Operation) bool) []Operation {
	operations, t := c.with(added), traitsOf(c.machine)
	dependsOnOthers := func(o Operation) bool {
		accesses := t.valueAccesses(o.Input, o.Output, !o.Pending())
		isNoPlainWrite := func(a valueAccess) bool { return a.kind != writeAccess }
		return len(accesses) == 0 || slices.ContainsFunc(accesses, isNoPlainWrite)
	}
	if t.valueAccesses == nil || slices.ContainsFunc(added, dependsOnOthers) {
		return operations
	}
	for _, i := range slices.Backward(removable(c.machine, operations, c.wrong.Return, c.left.budget)) {
		if rest := without(operations, []int{i}); shows(rest) {
			operations = rest
		}
	}
	return operations
}
