package linear

import (
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// The other checkers take shortcuts, any of which could be wrong. This file takes none: it tries
// every order of the operations. That is only possible for a very short history, but most bugs of a
// checker show in one.

// MaxBruteForce bounds the length of histories for BruteForce, in operations.
const MaxBruteForce = 8

// BruteForce tries every order that respects real time. Histories of more than MaxBruteForce
// operations are Unknown.
func BruteForce(h *History, options Options) Verdict {
	return parse(h).bruteForce(options)
}

func (p *parsedHistory) bruteForce(options Options) Verdict {
	operations := p.operationsToOrder(options)
	if len(operations) > MaxBruteForce || p.Search != nil { // A history with its own Search has no model.
		return Unknown
	}
	isReadOnly := make([]bool, len(operations))
	for i := range operations {
		isReadOnly[i] = operations[i].readOnly(p.Machine)
	}
	switch {
	case someOrder(p.initial(), operations, isReadOnly, make([]bool, len(operations)), options.budget):
		return Linearizable
	case options.budget.Exhausted():
		return Unknown
	}
	return Violation
}

// someOrder reports whether the operations that are not yet placed have a valid order, from state
// s. It tries each one that may come next. A pending operation, which has no response, need not
// take effect. A read needs no copy of the state, which is the largest cost.
func someOrder(s semantics.State, operations []Operation, isReadOnly, placed []bool, budget *work.Budget) bool {
	if !budget.Spend(len(operations) * semantics.CopyCost(s)) {
		return false
	}
	onlyPendingLeft := true
	for i := range operations {
		o := &operations[i]
		if placed[i] {
			continue
		}
		onlyPendingLeft = onlyPendingLeft && o.Pending()
		if mustWait(o, operations, placed) {
			continue
		}
		next := s
		if !isReadOnly[i] {
			next = s.Clone()
		}
		if output := respond(next, o, isReadOnly[i]); !o.Pending() && output != o.Output {
			continue
		}
		placed[i] = true
		found := someOrder(next, operations, isReadOnly, placed, budget)
		placed[i] = false
		if found {
			return true
		}
	}
	return onlyPendingLeft
}

// mustWait reports whether an operation that returned before o was invoked is not yet linearized.
func mustWait(o *Operation, operations []Operation, placed []bool) bool {
	for i := range operations {
		if !placed[i] && operations[i].Return < o.Call {
			return true
		}
	}
	return false
}
