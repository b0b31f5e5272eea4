package slotless

import (
	"slices"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
	"multipaxos/internal/ddmin"
)

// A minimal subhistory is a few operations of a history that prove a response wrong. But it may
// lack the operations that tell the right response. For example, a register is written with 1, 2
// and 3, and then a read returns 1. The first two writes refute the read, but the report expects 3.
// This file completes the subhistory with such operations, so that a reader can also verify the
// expectation: the responses that the report calls valid, and their states.
//
// The work is limited at three levels. The caller's budget covers the whole explanation. From it,
// the search for each demand gets an allowance of searchTime. From that allowance, each set of
// operations that the search tries gets a few steps per operation.

const (
	maxAdded      = 6      // operations by which a subhistory may grow
	maxCandidates = 10_000 // latest operations among which those are sought
)

// A demand tests what a subhistory allows. A subhistory lacks constraints, and so may allow more
// outputs and states than the history.
type demand func(Expectation) bool

// noDemand accepts every subhistory. It is nil, so that no steps are spent on the Expectation.
var noDemand demand

// A completion searches for the operations that a subhistory lacks.
type completion struct {
	model      *semantics.Model
	initial    semantics.State // the state before the candidates
	wrong      Operation       // the operation with the invalid response
	listed     []string        // the expected outputs that a report lists
	subhistory []Operation     // the subhistory, with its responses as they were recorded
	others     []Operation     // the operations that may be added, in order of invocation
	allowance  *work.Allowance

	writers map[semantics.ValueAccess][]Operation // those among the others, by the read that would return their value
}

// complete extends e.Smallest until the expectation follows from it. The candidates are the
// operations up to the invalid response, which begin in the given state. If too many of them would
// be needed, it marks e.Smallest as incomplete.
func (e *Explanation) complete(model *semantics.Model, initial semantics.State, candidates []Operation,
	b *work.Budget) {
	if len(e.Outputs) == 0 {
		return
	}
	listed := e.Outputs[:min(len(e.Outputs), optext.MaxListed)]
	c := completion{model: model, initial: initial, wrong: *e.Invalid, listed: listed}
	c.divide(candidates, e.Smallest.Operations, b)

	// Try the strictest demand first: that the subhistory allows no other outputs and states.
	sorted := slices.Sorted(slices.Values(e.Outputs))
	noOtherOutput := func(got Expectation) bool { return missing(sorted, got.Outputs) == nil }
	noOtherState := func(got Expectation) bool { return e.States == nil || missing(e.States, got.States) == nil }
	demands := []demand{
		func(got Expectation) bool { return noOtherOutput(got) && noOtherState(got) },
		noOtherOutput,
		noDemand,
	}
	if e.IsPartial { // The other outputs are unknown, and the search for them would give up again.
		demands = []demand{noDemand}
	}
	for _, agrees := range demands {
		c.allowance = b.Allow(work.StepsIn(searchTime))
		operations := c.find(agrees)
		if operations == nil {
			continue
		}
		quick := b.Allow(quickSteps(operations))
		if e.States != nil && !noOtherState(expectationAt(model, initial, operations, c.wrong.Return, quick)) {
			e.States = nil // They would contradict those of the subhistory.
		}
		e.Smallest = &Subhistory{Initial: initial, Operations: operations}
		if len(c.listed) < len(e.Outputs) { // The report counts the unlisted outputs, so check them too.
			c.listed, c.allowance = e.Outputs, b.Allow(work.StepsIn(searchTime))
			e.Smallest.IsIncomplete = !c.shows(operations, noDemand)
		}
		return
	}
	e.Smallest.IsIncomplete = true
}

// divide divides the candidates into those of the subhistory and the others.
func (c *completion) divide(candidates, subhistory []Operation, b *work.Budget) {
	inPart := map[int64]bool{c.wrong.Call: true}
	for _, o := range subhistory {
		inPart[o.Call] = true
	}
	for _, o := range candidates {
		if inPart[o.Call] {
			c.subhistory = append(c.subhistory, o)
		} else if !o.Pending() || !c.model.ReadOnly(o.Input) {
			c.others = append(c.others, o)
		}
	}
	c.others = c.others[max(0, len(c.others)-maxCandidates):]
	if c.model.ValueAccesses == nil || !b.Spend(accessCost*len(c.others)) {
		return
	}

	c.writers = map[semantics.ValueAccess][]Operation{}
	for _, o := range c.others {
		for _, written := range c.model.ValueAccesses(o.Input, o.Output, !o.Pending()) {
			if read := written.MatchingRead(); written.Kind == semantics.WriteAccess {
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
	for _, s := range c.model.ValueAccesses(o.Input, o.Output, !o.Pending()) {
		if found := c.writers[s]; found != nil {
			writers = append(writers, found)
		}
	}
	return writers
}

// find returns a subhistory that shows the expectation, or nil. It tries the last writes of the
// expected values, and then ever more of the latest operations.
func (c *completion) find(agrees demand) []Operation {
	shows := func(operations []Operation) bool { return c.shows(operations, agrees) }
	suffices := func(added []Operation) bool { return c.hasItsWriters(added) && shows(c.with(added)) }
	if suffices(nil) {
		return c.subhistory
	}

	attempts := [][]Operation{c.lastWritesOfExpected()}
	for n := 1; n/2 < min(len(c.others), ContextSize); n *= 2 {
		attempts = append(attempts, c.others[max(0, len(c.others)-n):])
	}
	hasStepsLeft := func() bool { return c.allowance.Steps > 0 && !c.allowance.Exhausted() }
	for _, added := range attempts {
		if !hasStepsLeft() || !suffices(added) {
			continue
		}
		for previousSize := len(added) + 1; len(added) < previousSize; {
			previousSize = len(added)
			added = ddmin.Reduce(added, hasStepsLeft, func(kept []Operation) ([]Operation, bool) {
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
// in place of the invalid response. What they allow must also meet the demand.
func (c *completion) shows(operations []Operation, agrees demand) bool {
	// The searches get a share of the allowance, which afterwards pays for what they have used.
	steps := min(c.allowance.Steps, (2+len(c.listed))*quickSteps(operations))
	share := c.allowance.Budget.Allow(steps)
	defer func() { c.allowance.Steps -= steps - share.Steps + len(operations) }()
	verdictWith := func(output string) Verdict {
		changed := slices.Clone(operations)
		changed[slices.IndexFunc(changed, c.wrong.isSameCall)].Output = output
		changed, _ = Relevant(c.model, changed, share.Budget)
		verdict, _ := newJustInTime(c.model, c.initial, changed, share).run(nil)
		return verdict
	}
	for _, output := range c.listed {
		if verdictWith(output) != Linearizable {
			return false
		}
	}
	return verdictWith(c.wrong.Output) == Violation &&
		(agrees == nil || agrees(expectationAt(c.model, c.initial, operations, c.wrong.Return, share)))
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
func (c *completion) with(added []Operation) []Operation { return merged(c.subhistory, added) }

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
// make unnecessary, such as the write of 2 in the example at the top of this file. It removes some
// only if all added operations are plain writes. Any other might lack the write that it depends on,
// and the rest would prove nothing.
func (c *completion) withoutReplaced(added []Operation, shows func([]Operation) bool) []Operation {
	operations := c.with(added)
	dependsOnOthers := func(o Operation) bool {
		accesses := c.model.ValueAccesses(o.Input, o.Output, !o.Pending())
		isNoPlainWrite := func(a semantics.ValueAccess) bool { return a.Kind != semantics.WriteAccess }
		return len(accesses) == 0 || slices.ContainsFunc(accesses, isNoPlainWrite)
	}
	if c.model.ValueAccesses == nil || slices.ContainsFunc(added, dependsOnOthers) {
		return operations
	}
	for _, i := range slices.Backward(removable(c.model, operations, c.wrong.Return, c.allowance.Budget)) {
		if rest := without(operations, []int{i}); shows(rest) {
			operations = rest
		}
	}
	return operations
}
