package shrink

import (
	"cmp"

	"multipaxos/fuzz/runs"
)

// Failure shrinks a failure with the function smaller. It first shrinks the run to its first wrong
// step, which often loses the violation that followed. If that violation is harm, it then tries
// to keep the harm too, and prefers that result if it is short enough to read.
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
	whole, err := smaller(o)
	if err != nil || whole.Outcome.Property() != found.Property() || whole.Repro.Size() > maxReadableActs {
		return small, nil
	}
	return whole, nil
}

// Title describes in one line the shrunk failure, starting with the first wrong step, and how it
// was found.
func (s Result) Title(of *runs.Outcome, found string) string {
	o := s.Outcome
	if o.Refinement == nil {
		return o.Property() + " broken, " + found
	}
	title := "first wrong step: " + o.Refinement.Action
	if o.Refinement.IsPredicate || o.Refinement.IsInvariant {
		title = o.Refinement.Conjunct + " broken by " + o.Refinement.Action
	}
	if o.Property() != runs.Refinement {
		title += ", then " + o.Property() + " broken"
	}
	title += ", " + found
	if of.Property() != o.Property() {
		title += ", where " + of.Property() + " broke, too"
	}
	return title
}
