package shrink

import "slices"

// Try runs a candidate and reports whether to keep it: it fails in the same way, and is smaller
// than all that were kept before. The caller defines the order, which must be well founded. Try
// returns the list to continue with: the candidate, or a list that its run produced.
type Try[T any] func(candidate []T) (kept []T, ok bool)

// List shrinks a failing list, such as the choices of a run or the acts of a schedule.
//
// It combines delta debugging (Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing
// Input, 2002) with the passes of property-based testing (MacIver and Donaldson, Test-Case
// Reduction via Test-Case Generation, 2020): truncate the list, remove chunks, simplify chunks, and
// simplify single elements, until nothing helps. The result is 1-minimal: try rejects it with any
// one element removed or simplified.
//
// List returns the last list that try kept, or else list. simpler returns the simpler forms of an
// element, the simplest first. The search ends early when more returns false.
func List[T any](list []T, simpler func(T) []T, try Try[T], more func() bool) []T {
	s := &listShrinker[T]{list: list, simpler: simpler, try: try, more: more}
	for s.changed = true; s.changed; {
		s.changed = false
		s.truncate()
		s.changeChunks(func(from, to int) []T { return slices.Concat(s.list[:from], s.list[to:]) })
		s.changeChunks(s.simplifyChunk)
		s.simplifyElements()
	}
	return s.list
}

type listShrinker[T any] struct {
	list    []T
	simpler func(T) []T
	try     Try[T]
	more    func() bool
	changed bool // a pass of this round has changed the list
}

// tryCandidate tries a candidate, and continues with it if it is kept.
func (s *listShrinker[T]) tryCandidate(candidate []T) bool {
	if candidate == nil {
		return false
	}
	kept, ok := s.try(candidate)
	if ok {
		s.list, s.changed = kept, true
	}
	return ok
}

// truncate removes ever smaller suffixes of the list.
func (s *listShrinker[T]) truncate() {
	for size := len(s.list); size > 0; size /= 2 {
		for len(s.list) >= size && s.more() && s.tryCandidate(slices.Clone(s.list[:len(s.list)-size])) {
		}
	}
}

// changeChunks applies change to each chunk of the list, from the end, with decreasing chunk sizes.
// After a success it tries larger chunks again, which are far cheaper on a long list.
func (s *listShrinker[T]) changeChunks(change func(from, to int) []T) {
	for size := (len(s.list) + 1) / 2; size > 0; {
		helped := false
		for to := len(s.list); to > 0 && s.more(); to = min(to-size, len(s.list)) {
			helped = s.tryCandidate(change(max(0, to-size), to)) || helped
		}
		if helped && size < len(s.list)/4 {
			size *= 2
		} else {
			size /= 2
		}
	}
}

// simplifyChunk returns the list with each element of a chunk in its simplest form, or nil if that
// changes nothing.
func (s *listShrinker[T]) simplifyChunk(from, to int) []T {
	var candidate []T
	for i, element := range s.list[from:to] {
		if forms := s.simpler(element); len(forms) > 0 {
			if candidate == nil {
				candidate = slices.Clone(s.list)
			}
			candidate[from+i] = forms[0]
		}
	}
	return candidate
}

// simplifyElements simplifies each element for as long as the result is kept.
func (s *listShrinker[T]) simplifyElements() {
	for i := len(s.list) - 1; i >= 0; i-- {
		for i < len(s.list) && s.more() && s.simplifyElement(i) {
		}
	}
}

func (s *listShrinker[T]) simplifyElement(i int) bool {
	for _, form := range s.simpler(s.list[i]) {
		candidate := slices.Clone(s.list)
		candidate[i] = form
		if s.tryCandidate(candidate) {
			return true
		}
	}
	return false
}

// Int returns values below the non-negative n, approaching it by halves, so that List lowers a
// number by binary search.
func Int(n int) (lower []int) {
	for step := n; step > 0; step /= 2 {
		lower = append(lower, n-step)
	}
	return lower
}
