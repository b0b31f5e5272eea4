package slotless

import (
	"slices"
	"sort"
	"time"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// A verdict of "not linearizable" on a million operations helps nobody. This file finds the first
// response that no order explains, and reduces the history to a subhistory: a few operations that
// still are not linearizable, so that a person can verify the violation.
//
// The subhistory need not begin with the history. It may begin at a cut, which is an event after
// which the just-in-time search (justintime.go) knows the state for certain, because it has only
// one configuration left. Inference (infer.go) derives the order from the responses, without a
// search.

// Limits of the search for a minimal subhistory.
const (
	ContextSize  = 200              // operations before the invalid response at which it starts
	smallEnough  = 6                // size at which a subhistory is easy to read
	maxAttempts  = 1000             // subhistories that shrink tries
	explainTime  = 5 * time.Second  // budget of the whole minimization
	searchTime   = time.Second / 4  // budget of each search within it
	conflictTime = time.Second / 10 // budget of the search that verifies an inferred conflict
)

// A cut is an event of the history after which only one configuration is possible.
type cut struct {
	position   int64           // index of the event
	state      semantics.State // the state after the event
	operations []Operation     // open operations that have not taken effect
}

// An Explanation describes the first response that no order explains.
type Explanation struct {
	Invalid *Operation // nil if the budget did not suffice to find it
	Expectation
	Smallest *Subhistory // proves that the response is invalid; nil if the budget did not suffice
}

// Explain finds the first invalid response. stuckAt is the index of the operation at which the
// search found no order, or -1. The invalid response may be a later one, because that search
// already knew the responses of the calls that were open.
//
// The ignored operations cannot change the verdict, but may allow further responses: see
// [IgnoredWrites].
func (c *Checker) Explain(initial semantics.State, operations, ignored []Operation, stuckAt int,
	b *work.Budget) Explanation {
	model := c.Model
	allowance := b.Allow(work.StepsIn(explainTime))
	if e, known := explainInferred(model, initial, operations, ignored, allowance); known {
		return e
	}
	answered := answeredInTime(operations)
	from, firstOpen := 0, len(operations) // the first candidate response, and the first operation open at it
	if stuckAt >= 0 {
		from = slices.Index(answered, stuckAt)
		firstOpen = slices.IndexFunc(operations, func(o Operation) bool {
			return !o.Pending() && o.Return >= operations[stuckAt].Return
		})
	}

	// A long history is not searched from its beginning, but from a cut well before the response.
	farCut := cut{-1, initial, nil}
	if stuckAt >= 0 && firstOpen > ContextSize {
		farCut = lastCut(model, initial, operations, operations[firstOpen-ContextSize].Call, b)
	}
	upTo := func(i int) []Operation { return farCut.after(Prefix(operations, operations[answered[i]].Return)) }
	at := from + firstOf(len(answered)-from, func(i int) bool {
		sought, _ := Relevant(model, upTo(from+i), b)
		return c.isRefuted(farCut.state, sought, b)
	})
	switch {
	case at == len(answered) && stuckAt < 0:
		return Explanation{}
	case at == len(answered):
		return Explanation{Invalid: &operations[stuckAt]}
	}
	e := Explanation{Invalid: &operations[answered[at]]}
	sought, _ := Relevant(model, upTo(at), b)
	e.Expectation = searchValid(model, initial, farCut, operations, ignored, e.Invalid.Return, b)

	// If the subhistory is still long, a cut just before the response may give a shorter one. But a
	// cut must not hide the last write that the response should reflect.
	begin := farCut
	e.Smallest = shrink(model, sought, farCut.state, e.Invalid.Return, allowance)
	lastWrite := lastWriteBefore(model, operations, e.Invalid)
	hidesWrite := farCut.position >= lastWrite
	if stuckAt >= 0 && (len(e.Smallest.Operations) > smallEnough || hidesWrite) {
		nearCut := lastCut(model, initial, operations, min(operations[firstOpen].Call, lastWrite), b)
		if all := nearCut.after(Prefix(operations, e.Invalid.Return)); c.isRefuted(nearCut.state, all, b) {
			other := shrink(model, all, nearCut.state, e.Invalid.Return, allowance)
			if hidesWrite || len(other.Operations) < len(e.Smallest.Operations) {
				e.Smallest, begin = other, nearCut
			}
		}
	}
	e.complete(model, begin.state, Prefix(merged(begin.after(operations), ignored), e.Invalid.Return), b)
	return e
}

// lastWriteBefore returns the call of the last write to one of o's keys that had returned when o was
// called, or Never.
func lastWriteBefore(model *semantics.Model, operations []Operation, o *Operation) int64 {
	sharesKey := func(w *Operation) bool {
		return model.Keys == nil || slices.ContainsFunc(model.Keys(w.Input), func(key string) bool {
			return slices.Contains(model.Keys(o.Input), key)
		})
	}
	for _, w := range slices.Backward(operations) {
		if w.Return < o.Call && !model.ReadOnly(w.Input) && !isRefusal(model, &w) && sharesKey(&w) {
			return w.Call
		}
	}
	return Never
}

// explainInferred finds the first response that contradicts others, if inference shows a violation.
func explainInferred(model *semantics.Model, initial semantics.State, operations, ignored []Operation,
	left *work.Allowance) (
	e Explanation, known bool) {
	b := left.Budget
	if verdict, _ := checkInferred(model, initial, operations, b); verdict != Violation {
		return e, false
	}
	answered := answeredInTime(operations)
	upTo := func(i int) []Operation {
		before, _ := Relevant(model, Prefix(operations, operations[answered[i]].Return), b)
		return before
	}
	first := firstOf(len(answered), func(i int) bool {
		verdict, _ := checkInferred(model, initial, upTo(i), b)
		return verdict == Violation
	})
	if first == len(answered) {
		return e, false
	}
	if first > 0 { // Inference may have missed an earlier violation.
		earlier := upTo(first - 1)
		if verdict, _ := checkInferred(model, initial, earlier, b); verdict == Unknown &&
			isQuicklyRefuted(model, initial, earlier, left) {
			return e, false
		}
	}
	e.Invalid = &operations[answered[first]]
	before := upTo(first)
	verdict, inferred := checkInferred(model, initial, before, b)
	if verdict != Violation { // The budget is exhausted.
		return e, true
	}
	e.Smallest = shrink(model, inferred.conflict, inferred.initial, e.Invalid.Return, left)
	candidates := Prefix(merged(operations, ignored), e.Invalid.Return)
	e.Expectation = inferValid(model, initial, candidates, *e.Invalid, b)
	e.complete(model, initial, candidates, b)
	return e, true
}

// firstOf returns the lowest index below n for which a monotonic predicate holds, or n. It tries
// low indices first, because short prefixes are faster to check.
func firstOf(n int, holds func(i int) bool) int {
	from, to := 0, 1
	for ; to < n && !holds(to-1); to *= 2 {
		from = to
	}
	to = min(to, n)
	return from + sort.Search(to-from, func(i int) bool { return holds(from + i) })
}

// isRefuted reports whether the operations can be shown to be non-linearizable within a budget.
func (c *Checker) isRefuted(initial semantics.State, operations []Operation, b *work.Budget) bool {
	verdict, _ := newJustInTime(c.Model, initial, operations, b.Allow(work.StepsIn(searchTime/2))).run(nil)
	if verdict == Unknown {
		verdict = c.Porcupine(initial, operations, searchTime/2, b)
	}
	return verdict == Violation
}

// lastCut returns the last cut before an event.
func lastCut(model *semantics.Model, initial semantics.State, operations []Operation, before int64,
	b *work.Budget) cut {
	last := cut{-1, initial, nil}
	search := newJustInTime(model, initial, operations, b.Allow(work.StepsIn(searchTime)))
	search.run(func(position int64) bool {
		if len(search.now.items) == 1 && position < before {
			last = search.cut(position)
		}
		return position < before
	})
	return last
}

// cut returns the cut at which a search with one configuration stands.
func (f *justInTime) cut(position int64) cut {
	only := f.now.items[0]
	found := cut{position: position, state: f.automaton.states[only.state]}
	for _, o := range f.open {
		if !only.done.has(f.bitOf[o]) {
			found.operations = append(found.operations, f.operations[o])
		}
	}
	return found
}

// after returns the operations that had not taken effect at the cut.
func (c cut) after(operations []Operation) []Operation {
	all := slices.Clone(c.operations)
	for _, o := range operations {
		if o.Call > c.position {
			all = append(all, o)
		}
	}
	return all
}
