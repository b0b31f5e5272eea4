// Package linearize runs Porcupine on histories of any length, in bounded time and memory.
//
// Porcupine stores the set of linearized operations after each step, so its memory grows with the
// square of a history's length, and its only limit is a timeout. This package hands it a history in
// windows of consecutive calls, and counts steps, so that a result does not depend on the
// machine's load. It ignores Model.Partition: the caller passes one partition at a time.
package linearize

import (
	"cmp"
	"context"
	"slices"

	"github.com/anishathalye/porcupine"
)

// Limits bound a search.
type Limits struct {
	// Steps is the number of times that the search may call the model with a small state.
	Steps int
	// StateBytes estimates the size of a state. If it is nil, all states count as small.
	StateBytes func(state any) int
	// OutOfMemory, if not nil, is called if the search gives up because it cannot hold more.
	OutOfMemory func()
}

const (
	// windowSize is the most operations that Porcupine searches at once. It never revises the order
	// that it chose for an earlier window. So in a later one, it can find an order, but cannot show
	// that none exists.
	windowSize = 5000

	maxBytes    = 256 << 20 // of the states and sets that Porcupine holds
	entryBytes  = 200       // what Porcupine and this package add to each of those
	smallState  = 1 << 10   // bytes of a state for which a step counts once more
	sampleEvery = 64        // steps between two measurements of a state, which are costly
)

// Search has Porcupine look for an order of the operations. It also returns how many of them are in
// the order so far, which is all if the result is Ok.
//
// In a history longer than a window, Search keeps the first three quarters of each window's order,
// and goes on from there. The parts join into one linearization. But a later window may fail only
// because of what was kept, so its failure is Unknown.
func Search(model porcupine.Model, operations []porcupine.Operation, limits Limits) (porcupine.CheckResult, int) {
	return searchWindows(model, operations, limits, windowSize)
}

// searchWindows is Search with windows of the given size.
func searchWindows(model porcupine.Model, operations []porcupine.Operation, limits Limits, size int) (
	result porcupine.CheckResult, ordered int) {
	rest := make([]*porcupine.Operation, len(operations))
	for i := range operations {
		rest[i] = &operations[i]
	}
	slices.SortStableFunc(rest, func(a, b *porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })

	s, state := &searcher{model: model, Limits: limits}, model.Init()
	for {
		window, later := rest[:min(size, len(rest))], rest[min(size, len(rest)):]
		found, ok := s.search(state, window, later)
		switch {
		case ok && len(later) == 0:
			return porcupine.Ok, len(operations)
		case !ok && !s.exhausted() && ordered == 0:
			return porcupine.Illegal, 0
		case !ok || found.length < size/4: // A short order means that most calls are open at once.
			// With steps left, either the states have filled the memory, or the window is too
			// small.
			isOutOfMemory := s.Steps >= 0 && (ok || s.exhausted())
			if isOutOfMemory && s.OutOfMemory != nil {
				s.OutOfMemory()
			}
			return porcupine.Unknown, ordered
		}

		// Give back the last quarter of the order, so that the next window can revise it.
		for range found.length / 4 {
			found = found.before
		}
		state = found.state
		ordered += found.length

		kept := map[*porcupine.Operation]bool{}
		for p := found; p.length > 0; p = p.before {
			kept[p.last] = true
		}
		rest = rest[len(kept):]
		copy(rest, slices.DeleteFunc(slices.Clone(window), func(o *porcupine.Operation) bool { return kept[o] }))
	}
}

// A prefix is the beginning of an order, with the model's state after it.
type prefix struct {
	before *prefix
	last   *porcupine.Operation
	length int
	state  any
}

// A searcher runs Porcupine on one window after another, and estimates the memory that it holds.
type searcher struct {
	model porcupine.Model
	Limits
	acceptedSteps int // the steps that the model has accepted
	stateBytes    int // the size of the largest state that was measured
	setBytes      int // the size of Porcupine's set of linearized operations
	heldStates    int // the states that Porcupine has stored for this window
}

func (s *searcher) exhausted() bool {
	return s.Steps < 0 || s.heldStates*(entryBytes+s.setBytes+s.stateBytes) > maxBytes
}

// search runs Porcupine on a window. If later operations follow, only those that return before the
// first of them is called must be ordered now. A marker, which is an operation without input,
// stands at that time. The order before the marker is returned, and everything after it is
// accepted.
func (s *searcher) search(initial any, window, later []*porcupine.Operation) (found *prefix, ok bool) {
	history := make([]porcupine.Operation, 0, len(window)+1)
	for _, o := range window {
		history = append(history, porcupine.Operation{Input: o, Call: o.Call, Return: o.Return})
	}
	if len(later) > 0 {
		history = append(history, porcupine.Operation{Call: later[0].Call, Return: later[0].Call})
	}
	s.heldStates, s.setBytes = 0, len(history)/8

	ok = porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return &prefix{state: initial} },
		Step: func(current, input, _ any) (bool, any) {
			if input == nil {
				found = current.(*prefix)
			}
			if found != nil {
				return true, found
			}
			return s.step(current.(*prefix), input.(*porcupine.Operation))
		},
		Equal: func(a, b any) bool { return found == nil && s.isKnown(a.(*prefix).state, b.(*prefix).state) },
		Hash: func(p any) uint64 {
			if found != nil || s.model.Hash == nil {
				return 0
			}
			return s.model.Hash(p.(*prefix).state)
		},
	}, history)
	return found, ok
}

// step rejects everything once a limit is reached, so Porcupine backtracks to the start and returns.
func (s *searcher) step(p *prefix, o *porcupine.Operation) (bool, any) {
	if s.Steps -= 1 + s.stateBytes/smallState; s.exhausted() {
		return false, nil
	}
	ok, state := step(&s.model, p.state, o)
	if !ok {
		return false, nil
	}
	if s.StateBytes != nil && s.acceptedSteps%sampleEvery == 0 {
		s.stateBytes = max(s.stateBytes, s.StateBytes(state))
	}
	s.acceptedSteps++
	s.heldStates++
	return true, &prefix{p, o, p.length + 1, state}
}

// isKnown compares a new state with a stored one. If they are equal, Porcupine drops the new one.
func (s *searcher) isKnown(state, stored any) bool {
	var equal bool
	if s.model.Equal != nil {
		equal = s.model.Equal(state, stored)
	} else {
		equal = state == stored
	}
	if equal {
		s.heldStates--
	}
	return equal
}

// step calls whichever step function the model has.
func step(model *porcupine.Model, state any, o *porcupine.Operation) (bool, any) {
	if model.Step == nil {
		return model.StepContext(context.Background(), state, o.Input, o.Output)
	}
	return model.Step(state, o.Input, o.Output)
}
