// Package slotless checks a history that has no slots, so that only the responses and their times
// constrain the order. The problem is NP-complete, so the package first makes it smaller, and then
// tries cheap methods before expensive ones:
//
//   - [Relevant] drops the pending operations that nothing depends on, and [Partitions] divides the
//     rest into independent sets of keys.
//   - Rules find responses that are wrong in every order, such as a value that nobody wrote
//     (impossible.go).
//   - Inference builds the order if unique values or the results of increments determine it
//     (infer.go).
//   - Searches of rising cost follow (justintime.go, depthfirst.go, and Porcupine).
//
// [Checker.Check] runs those methods in rounds. After a violation, [Checker.Explain] finds the
// first invalid response, the responses that would have been valid, and a few operations that prove
// both.
//
// An operation is pending if it has no response. A refusal is a write whose response says that it
// changed nothing.
package slotless

import (
	"slices"
	"time"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// A Verdict is the result of a method. It has the values of the type with that name in package
// linear.
type Verdict uint8

// The verdicts.
const (
	Unknown      Verdict = iota // The method gave up, or does not apply.
	Linearizable                // An order explains every response, and respects real time.
	Violation                   // No such order exists.
)

// A Method is a way to reach a verdict.
type Method uint8

// The methods, the cheapest first.
const (
	ByInference  Method = iota
	ByJustInTime        // also stands for the depth-first search
	ByPorcupine
)

// A Checker checks the histories of one model.
type Checker struct {
	Model    *semantics.Model
	Timeout  time.Duration        // Timeout limits each search, after conversion to steps.
	Budget   *work.Budget         // Budget limits all searches of Check together.
	Progress func(operations int) // Progress, if not nil, gets the number of newly checked operations.

	// Porcupine runs that library's search, with the steps that the time allows.
	Porcupine func(initial semantics.State, operations []Operation, allowed time.Duration, b *work.Budget) Verdict
	// MaxForPorcupine is the number of operations above which Check does not ask Porcupine.
	MaxForPorcupine int
}

// An Outcome is the result for one partition of a history.
type Outcome struct {
	Partition
	Verdict Verdict
	Method  Method
	StuckAt int // StuckAt is the index of the operation at which a search found no order, or -1.

	Impossible *Impossibility // Impossible is set if a rule explains the violation, instead of a search.
	IsDisputed bool           // IsDisputed says that a search found an order although a rule is broken.
	IsTooWide  bool           // IsTooWide says that the last search has run out of memory or bits, not of time.
}

// VisibleAt returns the event at which the violation becomes visible, or Never if that is unknown.
func (o *Outcome) VisibleAt() int64 {
	switch {
	case o.Impossible != nil:
		return o.Impossible.Operation.Return
	case o.StuckAt < 0:
		return Never
	}
	return o.Operations[o.StuckAt].Return
}

// rounds lists the attempts to judge one partition, the cheapest first. Each sets the verdict if it
// reaches one.
var rounds = []func(*Checker, *Outcome, semantics.State){
	(*Checker).inferOrSearchBriefly,
	(*Checker).searchOptimistically,
	(*Checker).searchDepthFirst,
	(*Checker).askPorcupine,
	(*Checker).searchUntilTimeout,
}

// Check applies the rounds to all partitions in parallel. It completes the round in which a
// violation is found, so that the result does not depend on timing.
func (c *Checker) Check(initial semantics.State, parts []Partition) []Outcome {
	outcomes, undecided := make([]Outcome, len(parts)), make([]int, len(parts))
	for i := range parts {
		outcomes[i], undecided[i] = Outcome{Partition: parts[i], Method: ByJustInTime, StuckAt: -1}, i
	}
	work.InParallel(len(parts), func(i int) { outcomes[i].Impossible = findImpossible(initial, parts[i].Operations) })

	// A broken rule settles the verdict. The first round still runs, at a linear cost, because it may
	// find an earlier invalid response, and all responses that would have been valid.
	for _, round := range rounds {
		work.InParallel(len(undecided), func(i int) {
			if o := &outcomes[undecided[i]]; !c.Budget.Exhausted() {
				round(c, o, initial.Only(o.Key))
			}
		})
		for _, i := range undecided {
			outcomes[i].applyRules()
		}
		if slices.ContainsFunc(outcomes, func(o Outcome) bool { return o.Verdict == Violation }) {
			break
		}
		undecided = slices.DeleteFunc(undecided, func(i int) bool { return outcomes[i].Verdict != Unknown })
	}
	return outcomes
}

// applyRules combines the verdict of a search with that of the rules in impossible.go. If both show
// a violation, the search explains it, unless the rule's explanation is clearer.
func (o *Outcome) applyRules() {
	switch {
	case o.Impossible == nil: // No rule is broken.
	case o.Verdict == Violation && !o.Impossible.isClearer:
		o.Impossible = nil
	default:
		o.Verdict, o.IsDisputed = Violation, o.Verdict == Linearizable
	}
}

// inferOrSearchBriefly succeeds if the responses determine the order, or few orders are possible.
func (c *Checker) inferOrSearchBriefly(o *Outcome, initial semantics.State) {
	if o.Verdict, _ = checkInferred(c.Model, initial, o.Operations, c.Budget); o.Verdict != Unknown {
		o.Method = ByInference
		return
	}
	search := newJustInTime(c.Model, initial, o.Operations, c.Budget.Allow(quickSteps(o.Operations)))
	search.progress = c.Progress
	o.Verdict, o.StuckAt = search.run(nil)
}

// searchOptimistically finds an order if most pending operations had no effect, or the next read
// shows their effect.
func (c *Checker) searchOptimistically(o *Outcome, initial semantics.State) {
	if !slices.ContainsFunc(o.Operations, func(o Operation) bool { return o.Pending() }) {
		return
	}
	search := newJustInTime(c.Model, initial, o.Operations, c.Budget.Allow(quickSteps(o.Operations)))
	search.optimistic = true
	if verdict, _ := search.run(nil); verdict == Linearizable {
		o.Verdict = verdict
	}
}

// searchDepthFirst finds an order where refusals have made the other searches too wide.
func (c *Checker) searchDepthFirst(o *Outcome, initial semantics.State) {
	hasRefusals := slices.ContainsFunc(o.Operations, func(o Operation) bool { return isRefusal(c.Model, &o) })
	if !hasRefusals || len(o.Operations) > maxDepthFirst {
		return
	}
	left := c.Budget.Allow(quickSteps(o.Operations) + work.StepsIn(c.Timeout/2))
	order := findOrderDepthFirst(c.Model, initial, o.Operations, left)
	if order != nil && isLinearization(initial, o.Operations, order, c.Budget) {
		o.Verdict = Linearizable
	}
}

// askPorcupine is fast when most orders are valid, because Porcupine follows one order at a time.
func (c *Checker) askPorcupine(o *Outcome, initial semantics.State) {
	if len(o.Operations) > c.MaxForPorcupine {
		return
	}
	if o.Verdict = c.Porcupine(initial, o.Operations, c.Timeout/2, c.Budget); o.Verdict != Unknown {
		o.Method = ByPorcupine
	}
}

// searchUntilTimeout repeats the just-in-time search with all steps that the timeout allows.
func (c *Checker) searchUntilTimeout(o *Outcome, initial semantics.State) {
	left := c.Budget.Allow(work.StepsIn(c.Timeout))
	o.Verdict, o.StuckAt = newJustInTime(c.Model, initial, o.Operations, left).run(nil)
	o.IsTooWide = o.Verdict == Unknown && !left.Exhausted()
}
