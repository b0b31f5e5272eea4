//go:build proof

package paxos

// This file models the standard library, for the proofs of all packages. The prover itself knows
// slices.Clone, Insert, Delete and Sort.

import (
	"cmp"
	"sort"
)

//proof:model fmt.Sprintf
func sprintfModel(string, ...any) string { return arbitrary[string]() }

//proof:model fmt.Errorf
func errorfModel(string, ...any) error { return someError{} }

type someError struct{}

func (someError) Error() string { return "" }

//proof:model cmp.Or
func orModel[T comparable](values ...T) (zero T) {
	holds("The model of cmp.Or takes two values.", len(values) == 2)
	if values[0] != zero {
		return values[0]
	}
	return values[1]
}

//proof:model cmp.Compare
func compareModel[T cmp.Ordered](a, b T) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return +1
	}
	return 0
}

//proof:model slices.IndexFunc
func indexFuncModel[S ~[]E, E any](s S, f func(E) bool) int {
	return linearSearch(len(s), func(i int) bool { return f(s[i]) })
}

func linearSearch(n int, f func(int) bool) int {
	for i := range n {
		if f(i) {
			return i
		}
	}
	return -1
}

//proof:invariant linearSearch loop 1
func linearSearchLoop(f func(int) bool, next int) {
	holds("A linear search skips no match.", forall(func(i int) bool { return i < 0 || i >= next || !f(i) }))
}

//proof:model slices.Index
func indexModel[S ~[]E, E comparable](s S, e E) int {
	return indexFuncModel(s, func(other E) bool { return other == e })
}

//proof:model slices.ContainsFunc
func containsFuncModel[S ~[]E, E any](s S, f func(E) bool) bool {
	if i := arbitrary[int](); 0 <= i && i < len(s) {
		f(s[i]) // it must not panic
	}
	return exists(func(i int) bool { return 0 <= i && i < len(s) && f(s[i]) })
}

//proof:model slices.Contains
func containsModel[S ~[]E, E comparable](s S, e E) bool {
	var zero E
	_ = e == zero // the prover refuses a comparison that may panic
	return isElement(s, e)
}

//proof:unknown
func isElement[S ~[]E, E comparable](s S, e E) (ok bool) { return }

//proof:model slices.BinarySearchFunc
func binarySearchModel[S ~[]E, E, T any](s S, target T, compare func(E, T) int) (int, bool) {
	i := sort.Search(len(s), func(i int) bool { return compare(s[i], target) >= 0 })
	return i, i < len(s) && compare(s[i], target) == 0
}

//proof:model sort.Search
func searchModel(n int, f func(int) bool) int {
	low, high := 0, n
	for low < high {
		if middle := (low + high) / 2; f(middle) {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return low
}

//proof:invariant searchModel loop 1
func searchLoop(n int, f func(int) bool, low, high int) {
	holds("A binary search stays in range.", n < 0 && low == 0 && high == n || 0 <= low && low <= high && high <= n)
	holds("A binary search keeps a boundary.", (low == 0 || !f(low-1)) && (high == n || f(high)))
}

// Mathematics.
//
//proof:axiom firstIndex lastIndex

// firstIndex returns the lowest index below n of which p is true, or else n.
func firstIndex(n int, p func(int) bool) int {
	k := arbitrary[int]()
	assume("Definition", n < 0 || k == n || 0 <= k && k < n && p(k))
	assume("Definition", forall(func(i int) bool { return i < 0 || i >= n || !p(i) || k <= i }))
	return k
}

// lastIndex returns the highest index below n of which p is true, or else -1.
func lastIndex(n int, p func(int) bool) int {
	k := arbitrary[int]()
	assume("Definition", k == -1 || 0 <= k && k < n && p(k))
	assume("Definition", forall(func(i int) bool { return i < 0 || i >= n || !p(i) || i <= k }))
	return k
}
