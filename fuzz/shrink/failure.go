package shrink

import (
	"cmp"

	"multipaxos/fuzz/runs"
)

// This file decides which failure a shrunk run must keep. A run often has two: a wrong step, which
// the Go specification forbids, and later the harm that clients suffer from it, such as a wrong
// response. The wrong step gives the shorter run, but the harm shows why the bug matters.

// Failure shrinks the run found by calling smaller, at most twice. It first shrinks the run to its
// first wrong step, which often loses the violation that followed. If that violation is harm, it
// then shrinks the run again while keeping the harm, and prefers that result if it is short enough
// to read.
func Failure(found *runs.Outcome, o Options, smaller func(Options) (Result, error)) (Result, error) {
	o.Budget, o.Property = cmp.Or(o.Budget, Budget), found.Cause()
	small, err := smaller(o)
	if err != nil || !runs.IsHarm(found.Property()) || small.Outcome.Property() == found.Property() ||
		small.Spent >= o.Budget {
		return small, err
	}
	o.Budget, o.Property = o.Budget-small.Spent, found.Property()
	if progress := o.Progress; progress != nil {
		o.Progress = func(r Result) {
			r.Spent += small.Spent
			progress(r)
		}
	}
	withHarm, err := smaller(o)
	if err != nil || withHarm.Outcome.Property() != found.Property() || withHarm.Repro.Size() > maxReadableActs {
		return small, nil
	}
	return withHarm, nil
}

// Title describes the shrunk failure in one line, starting with its first wrong step. original is
// the run before shrinking, and found says how that was found.
func (s Result) Title(original *runs.Outcome, found string) string {
	o := s.Outcome
	if o.WrongStep() == nil {
		return o.Property() + " broken, " + found
	}
	title := "first wrong step: " + o.WrongStep().Action
	if o.WrongStep().IsPredicate || o.WrongStep().IsInvariant {
		title = o.WrongStep().Conjunct + " broken by " + o.WrongStep().Action
	}
	if o.Property() != runs.Refinement {
		title += ", then " + o.Property() + " broken"
	}
	title += ", " + found
	if original.Property() != o.Property() {
		title += ", where " + original.Property() + " broke, too"
	}
	return title
}
