// Package ddmin shortens a failing list by delta debugging (Zeller and Hildebrandt, Simplifying and
// Isolating Failure-Inducing Input, 2002).
package ddmin

import "slices"

// A Try tests a candidate, which it may keep or modify. If the candidate still fails, it returns
// true and the list to continue with: the candidate, or a shorter list derived from it.
type Try[T any] func(candidate []T) (kept []T, ok bool)

// Reduce makes one pass over list. It tries to remove the whole list, then each half, each quarter
// and so on down to single elements, always from the front. It returns the last list that try kept,
// and stops early once more returns false.
//
// A removal can enable another, so the result is only 1-minimal if the pass removed nothing.
func Reduce[T any](list []T, more func() bool, try Try[T]) []T {
	return pass(list, more, try, without)
}

func without[T any](list []T, from, to int) ([]T, bool) {
	return slices.Concat(list[:from], list[to:]), true
}

// ReduceBackward is like Reduce, but removes chunks from the back. That suits schedules, in which
// later steps depend on earlier ones.
func ReduceBackward[T any](list []T, more func() bool, try Try[T]) []T {
	return ChangeBackward(list, more, try, without)
}

// A Change returns a copy of list in which list[from:to] is simpler, or false if it cannot be.
type Change[T any] func(list []T, from, to int) (candidate []T, ok bool)

// ChangeBackward is like ReduceBackward, with another change than removal.
func ChangeBackward[T any](list []T, more func() bool, try Try[T], change Change[T]) []T {
	return pass(list, more, try, func(list []T, from, to int) ([]T, bool) {
		return change(list, len(list)-to, len(list)-from)
	})
}

func pass[T any](list []T, more func() bool, try Try[T], change Change[T]) []T {
	for size := len(list); size > 0; size /= 2 {
		for from := 0; from < len(list) && more(); {
			candidate, ok := change(list, from, min(from+size, len(list)))
			if ok {
				candidate, ok = try(candidate)
			}
			if ok {
				list = candidate
			} else {
				from += size
			}
		}
	}
	return list
}
