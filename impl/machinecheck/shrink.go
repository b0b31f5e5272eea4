package machinecheck

import (
	"iter"
	"slices"

	"multipaxos/internal/ddmin"
)

// This file shortens the steps that make a state machine break a rule, so that the report is easy
// to read.
//
// It runs the failed experiment again on fewer steps, and keeps each shorter list that breaks the
// same rule. Delta debugging (package ddmin) removes runs of adjacent steps. Then shortcuts tries
// to remove two steps that lie apart. The work is limited by its cost in calls and not by time, so
// the result does not depend on the computer's speed.

// shrinkBudget limits the cost of shrinking, which session.cost counts: one for each call to the
// machine, and one for each kB of a snapshot. It is about a second for a small state in JSON.
const shrinkBudget = 300_000

// shrink removes steps until each is needed to break the rule, or the budget is spent.
func (s *session) shrink(try experiment, v *Violation) *Violation {
	limit := s.cost + shrinkBudget
	hasBudget := func() bool { return s.cost < limit }
	keepIfFailing := func(steps []Step) ([]Step, bool) {
		shorter := try(steps)
		if shorter == nil || shorter.Rule != v.Rule || len(shorter.Steps) >= len(v.Steps) {
			return nil, false
		}
		v = shorter
		return v.Steps, true
	}

	for lengthBefore := -1; lengthBefore != len(v.Steps); {
		lengthBefore = len(v.Steps)
		ddmin.Reduce(v.Steps, hasBudget, keepIfFailing)
		for candidate := range s.shortcuts(v.Steps) {
			if len(v.Steps) < lengthBefore || !hasBudget() {
				break
			}
			keepIfFailing(candidate)
		}
	}
	return v
}

// substitutes is how many of the original steps shortcuts tries in each place.
const substitutes = 20

// shortcuts yields the steps without each pair of them. It then yields those lists again with one
// of the original steps in place of the pair's second. Some steps can only be removed in pairs, as
// when one releases a lock and a later one takes it again.
func (s *session) shortcuts(steps []Step) iter.Seq[[]Step] {
	return func(yield func([]Step) bool) {
		for n := range min(len(s.original), substitutes) + 1 {
			substitute := s.original[max(0, n-1):n] // empty for n == 0
			for j := range steps {
				for i := range j {
					if !yield(slices.Concat(steps[:i], steps[i+1:j], substitute, steps[j+1:])) {
						return
					}
				}
			}
		}
	}
}
