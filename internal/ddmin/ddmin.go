// Package ddmin shortens a failing list by delta debugging (Zeller and Hildebrandt, Simplifying and
// Isolating Failure-Inducing Input, 2002). It is an implementation detail.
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
	return reduce(list, more, try, func(list []T, from, to int) []T {
		return slices.Concat(list[:from], list[to:])
	})
}

// ReduceBackward is like Reduce, but removes chunks from the back. That suits schedules, in which
// later steps depend on earlier ones.
func ReduceBackward[T any](list []T, more func() bool, try Try[T]) []T {
	return reduce(list, more, try, func(list []T, from, to int) []T {
		return slices.Concat(list[:len(list)-to], list[len(list)-from:])
	})
}

func reduce[T any](list []T, more func() bool, try Try[T], without func(list []T, from, to int) []T) []T {
	for size := len(list); size > 0; size /= 2 {
		for from := 0; from < len(list) && more(); {
			if kept, ok := try(without(list, from, min(from+size, len(list)))); ok {
				list = kept
			} else {
				from += size
			}
		}
	}
	return list
}
