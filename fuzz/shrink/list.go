package shrink

import "slices"

// Try runs a candidate and reports whether to keep it: it fails in the same way, and is smaller
// than all that were kept before. The caller defines the order, which must be well founded. Try
// returns the list to continue with: the candidate, or a list that its run produced.
type Try[T any] func(candidate []T) (kept []T, ok bool)

// List shortens a list that fails, such as the choices or the records of a schedule. A function
// reports whether a list fails.
//
// It is delta debugging (Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input,
// 2002) with the passes of property testing's shrinkers (MacIver and Donaldson, Test-Case Reduction
// via Test-Case Generation, 2020): cut the tail, remove chunks, replace chunks by their simplest
// form, lower values; from large chunks to single elements, until nothing helps. So the result is
// 1-minimal: without any one of its elements, or with any one in a simpler form that List was told
// of, it is no longer kept.
//
// List returns the last list that try kept, or list. simpler returns the simpler forms of an
// element, the simplest first, if there are any. The search ends early when more says that there is
// no budget left.
func List[T any](list []T, simpler func(T) []T, try Try[T], more func() bool) []T {
	s := &search[T]{list: list, simpler: simpler, try: try, more: more}
	for s.changed = true; s.changed; {
		s.changed = false
		s.cut()
		s.chunks(func(from, to int) []T { return slices.Concat(s.list[:from], s.list[to:]) })
		s.chunks(s.simplest)
		s.lower()
	}
	return s.list
}

type search[T any] struct {
	list    []T
	simpler func(T) []T
	try     Try[T]
	more    func() bool
	changed bool // a pass of this round has changed the list
}

// keep tries a candidate and goes on with it if it is kept.
func (s *search[T]) keep(candidate []T) bool {
	if candidate == nil {
		return false
	}
	kept, ok := s.try(candidate)
	if ok {
		s.list, s.changed = kept, true
	}
	return ok
}

// cut shortens the list from its end, by halves and then by less.
func (s *search[T]) cut() {
	for size := len(s.list); size > 0; size /= 2 {
		for len(s.list) >= size && s.more() && s.keep(slices.Clone(s.list[:len(s.list)-size])) {
		}
	}
}

// chunks applies change to each chunk of the list, from the end, with decreasing chunk sizes. After
// a success it tries larger chunks again, which are far cheaper on a long list.
func (s *search[T]) chunks(change func(from, to int) []T) {
	for size := (len(s.list) + 1) / 2; size > 0; {
		helped := false
		for to := len(s.list); to > 0 && s.more(); to = min(to-size, len(s.list)) {
			helped = s.keep(change(max(0, to-size), to)) || helped
		}
		if helped && size < len(s.list)/4 {
			size *= 2
		} else {
			size /= 2
		}
	}
}

// simplest puts the simplest form of each element into a part, or returns nil where all have it.
func (s *search[T]) simplest(from, to int) []T {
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

// lower has each element take simpler forms as long as one is kept.
func (s *search[T]) lower() {
	for i := len(s.list) - 1; i >= 0; i-- {
		for i < len(s.list) && s.more() && s.lowerOne(i) {
		}
	}
}

func (s *search[T]) lowerOne(i int) bool {
	for _, form := range s.simpler(s.list[i]) {
		candidate := slices.Clone(s.list)
		candidate[i] = form
		if s.keep(candidate) {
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
