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
	if len(operations) > MaxBruteForce || p.Search != nil {
		return Unknown
	}
	reads := make([]bool, len(operations))
	for i := range operations {
		reads[i] = operations[i].readOnly(p.Machine)
	}
	switch {
	case someOrder(p.initial(), operations, reads, make([]bool, len(operations)), options.budget):
		return Linearizable
	case options.budget.Exhausted():
		return Unknown
	}
	return Violation
}

// someOrder tries each operation that may come next. Pending operations need not take effect. A
// read needs no copy of the state, which is the largest cost.
func someOrder(s semantics.State, operations []Operation, reads, placed []bool, b *work.Budget) bool {
	if !b.Spend(len(operations) * semantics.CopyCost(s)) {
		return false
	}
	done := true
	for i := range operations {
		o := &operations[i]
		if placed[i] {
			continue
		}
		done = done && o.Pending()
		if mustWait(o, operations, placed) {
			continue
		}
		next := s
		if !reads[i] {
			next = s.Clone()
		}
		if output := respond(next, o, reads[i]); !o.Pending() && output != o.Output {
			continue
		}
		placed[i] = true
		found := someOrder(next, operations, reads, placed, b)
		placed[i] = false
		if found {
			return true
		}
	}
	return done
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
