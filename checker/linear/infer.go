package linear

import (
	"cmp"
	"slices"
)

// This file verifies the orders and conflicts that were inferred from responses without a search,
// as in families.go, sets.go and queues.go.

// An inference is what the responses imply without a search. If each write has a unique value, a
// read identifies its write, which mostly determines the order.
type inference struct {
	order    []int       // a candidate linearization of all completed operations, and some pending ones
	conflict []Operation // or a subhistory that is probably not linearizable
	initial  state       // the state before the conflict
	smaller  []inference // smaller conflicts to try first
}

// checkInferred verifies an inference: it replays the order, or searches the small conflict. A
// wrong inference can therefore only yield Unknown.
func checkInferred(machine string, initial state, operations []Operation, b *budget) (Verdict, inference) {
	t := traitsOf(machine)
	if t.infer == nil || len(operations) == 0 || !b.spend(accessCost*len(operations)) {
		return Unknown, inference{}
	}
	inferred := t.infer(&t, initial, operations, b)
	switch {
	case inferred.conflict != nil:
		for _, t := range append(inferred.smaller, inferred) {
			if verdict, _ := newFrontier(machine, t.initial, t.conflict,
				b.effort(stepsIn(conflictTime))).run(nil); verdict == Violation {
				return Violation, t
			}
		}
	case inferred.order != nil && explains(initial, operations, inferred.order, b):
		return Linearizable, inferred
	}
	return Unknown, inferred
}

// explains reports whether an order gives every response and respects real time.
func explains(initial state, operations []Operation, order []int, b *budget) bool {
	machine, called, placed := newReplayer(initial, b), int64(-1), make([]bool, len(operations))
	for _, i := range order {
		if b.exhausted() {
			return false
		}
		o := &operations[i]
		output := machine.apply(o.Input)
		if placed[i] || !o.Pending() && (output != o.Output || o.Return < called) {
			return false
		}
		called, placed[i] = max(called, o.Call), true
	}
	for i := range operations {
		if !placed[i] && !operations[i].Pending() {
			return false
		}
	}
	return true
}

// explainInferred finds the first response that contradicts others, if inference shows a violation.
func explainInferred(machine string, initial state, operations, ignored []Operation, left *effort) (
	e explanation, known bool) {
	b := left.budget
	if verdict, _ := checkInferred(machine, initial, operations, b); verdict != Violation {
		return e, false
	}
	answered := answeredInTime(operations)
	cut := func(i int) []Operation {
		before, _ := relevant(machine, until(operations, operations[answered[i]].Return), b)
		return before
	}
	first := firstOf(len(answered), func(i int) bool {
		verdict, _ := checkInferred(machine, initial, cut(i), b)
		return verdict == Violation
	})
	if first == len(answered) {
		return e, false
	}
	if first > 0 { // Inference may have missed an earlier violation.
		earlier := cut(first - 1)
		if verdict, _ := checkInferred(machine, initial, earlier, b); verdict == Unknown &&
			soonImpossible(machine, initial, earlier, left) {
			return e, false
		}
	}
	e.bad = &operations[answered[first]]
	before := cut(first)
	verdict, inferred := checkInferred(machine, initial, before, b)
	if verdict != Violation { // The budget is exhausted.
		return e, true
	}
	e.smallest = shrink(machine, inferred.conflict, inferred.initial, e.bad.Return, left)
	candidates := until(merged(operations, ignored), e.bad.Return)
	e.expectation = inferValid(machine, initial, candidates, *e.bad, b)
	e.complete(machine, initial, candidates, b)
	return e, true
}

// answeredInTime lists the completed operations in order of response.
func answeredInTime(operations []Operation) []int {
	var answered []int
	for i := range operations {
		if !operations[i].Pending() {
			answered = append(answered, i)
		}
	}
	slices.SortFunc(answered, func(i, j int) int { return cmp.Compare(operations[i].Return, operations[j].Return) })
	return answered
}
