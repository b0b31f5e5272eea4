package slotless

import (
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// Often the responses reveal the order of the operations. For example, if each write has a unique
// value, a read identifies its write. registers.go, counter.go, sets.go and queues.go use that to
// propose an order without a search, or else a conflict: a few operations that have no order.
//
// Those proposals are not trusted. This file verifies each, so a mistake in one of those files
// cannot change a verdict.

// An inference is a proposal of an order or of a conflict. The zero inference proposes nothing.
type inference struct {
	order            []int           // a candidate linearization of all completed operations, and some pending ones
	conflict         []Operation     // or a subhistory that is probably not linearizable
	initial          semantics.State // the state before the conflict
	smallerConflicts []inference     // smaller conflicts to try first
}

// checkInferred returns the verdict that inference proves, and the inference that proves it.
func checkInferred(model *semantics.Model, initial semantics.State, operations []Operation, b *work.Budget) (
	Verdict, inference) {
	if model.ValueAccesses == nil || len(operations) == 0 || !b.Spend(accessCost*len(operations)) {
		return Unknown, inference{}
	}
	return infer(model, initial, operations, b).verify(model, initial, operations, b)
}

// verify replays the order, or searches the small conflicts. A wrong inference can therefore only
// yield Unknown. For a violation, it also returns the conflict that proves it.
func (inferred inference) verify(model *semantics.Model, initial semantics.State, operations []Operation,
	b *work.Budget) (Verdict, inference) {
	switch {
	case inferred.conflict != nil:
		for _, candidate := range append(inferred.smallerConflicts, inferred) {
			search := newJustInTime(model, candidate.initial, candidate.conflict, b.Allow(work.StepsIn(conflictTime)))
			if verdict, _ := search.run(nil); verdict == Violation {
				return Violation, candidate
			}
		}
	case inferred.order != nil && isLinearization(initial, operations, inferred.order, b):
		return Linearizable, inferred
	}
	return Unknown, inferred
}

// infer chooses the method that fits the verbs of the operations, and returns its proposal. The
// default is orderFamilies, the method for a register.
func infer(model *semantics.Model, initial semantics.State, operations []Operation, b *work.Budget) inference {
	store, isStore := initial.(*datatypes.Store)
	if !isStore {
		return orderFamilies(model, initial, operations)
	}
	layout := store.Layout
	verbs := map[string]bool{}
	for i := range operations {
		accesses := layout.Accesses(operations[i].Input)
		if len(accesses) != 1 {
			return inference{}
		}
		verbs[accesses[0].Verb] = true
	}
	initialValue := store.Value(layout.Accesses(operations[0].Input)[0].Key)
	switch {
	case verbs["add"]:
		if c := parseCounter(store, operations); c != nil && c.rising && c.hasResults {
			return c.order(b)
		}
	case verbs["insert"]:
		return orderSet(layout, initial, operations)
	case (verbs["enqueue"] || verbs["dequeue"]) && len(initialValue.Items) == 0:
		return scheduleQueue(layout, initial, operations, b)
	}
	return orderFamilies(model, initial, operations)
}

// isLinearization reports whether an order gives every response and respects real time.
func isLinearization(initial semantics.State, operations []Operation, order []int, b *work.Budget) bool {
	replay, placed := newReplayer(initial, b), make([]bool, len(operations))
	called := int64(-1) // the latest call among the operations so far
	for _, i := range order {
		if b.Exhausted() {
			return false
		}
		o := &operations[i]
		output := replay.apply(o.Input)
		isContradicted := !o.Pending() && (output != o.Output || o.Return < called)
		if placed[i] || isContradicted {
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
