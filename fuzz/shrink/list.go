package shrink

import (
	"slices"

	"multipaxos/internal/ddmin"
)

// This file shrinks a list of any kind. It knows nothing of runs: its caller runs each candidate,
// and says whether to keep it.

// tryFunc runs a candidate and reports whether to keep it: it fails in the same way, and is smaller
// than all that were kept before. The caller defines the order, which must be well founded. tryFunc
// returns the list to continue with: the candidate, or a list that its run produced.
type tryFunc[T any] func(candidate []T) (kept []T, ok bool)

// shrinkList shrinks a failing list, such as the events of a failing run.
//
// It combines delta debugging with the passes of property-based testing (MacIver and Donaldson,
// Test-Case Reduction via Test-Case Generation, 2020): remove chunks, simplify chunks, and simplify
// single elements, until nothing helps. The result is 1-minimal: try rejects it with any one
// element removed or simplified.
//
// shrinkList returns the last list that try kept, or else list. simpler returns the simpler forms
// of an element, the simplest first. The search ends early when more returns false.
func shrinkList[T any](list []T, simpler func(T) []T, try tryFunc[T], more func() bool) []T {
	for changed := true; changed; {
		changed = false
		attempt := func(candidate []T) ([]T, bool) {
			if candidate == nil {
				candidate = []T{}
			}
			kept, ok := try(candidate)
			changed = changed || ok
			return kept, ok
		}
		list = ddmin.ReduceBackward(list, more, attempt)
		list = ddmin.ChangeBackward(list, more, attempt, func(list []T, from, to int) ([]T, bool) {
			return simplest(list, from, to, simpler)
		})
		list = simplifyElements(list, simpler, attempt, more)
	}
	return list
}

// simplest returns the list with each element of a chunk in its simplest form, or false if that
// changes nothing.
func simplest[T any](list []T, from, to int, simpler func(T) []T) (candidate []T, ok bool) {
	for i := from; i < to; i++ {
		if forms := simpler(list[i]); len(forms) > 0 {
			if candidate == nil {
				candidate = slices.Clone(list)
			}
			candidate[i] = forms[0]
		}
	}
	return candidate, candidate != nil
}

// simplifyElements simplifies each element for as long as the result is kept.
func simplifyElements[T any](list []T, simpler func(T) []T, try tryFunc[T], more func() bool) []T {
	for i := len(list) - 1; i >= 0; i-- {
		for helped := true; helped && i < len(list) && more(); {
			helped = slices.ContainsFunc(simpler(list[i]), func(form T) bool {
				candidate := slices.Clone(list)
				candidate[i] = form
				kept, ok := try(candidate)
				if ok {
					list = kept
				}
				return ok
			})
		}
	}
	return list
}

// smallerInts returns values below the non-negative n, approaching it by halves, so that shrinkList
// lowers a number by binary search.
func smallerInts(n int) (lower []int) {
	for step := n; step > 0; step /= 2 {
		lower = append(lower, n-step)
	}
	return lower
}
