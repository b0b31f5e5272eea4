package shrink

import (
	"cmp"

	"multipaxos/fuzz/runs"
)

// This file decides which failure a shrunk run must keep. A run often has two: a wrong step, and
// later its harm, such as a wrong response. The wrong step gives the shorter run, but the harm
// shows why the bug matters.

// Failure shrinks the failing run found. The function shrinkTo does the work for one
// Options.Property, and is called at most twice. Failure first shrinks the run to its first wrong
// step, which often loses the violation that followed. If that violation is harm, it then shrinks
// the run again while keeping the harm, and prefers that result if it is short enough to read.
func Failure(found *runs.Outcome, o Options, shrinkTo func(Options) (Result, error)) (Result, error) {
	// Cause is the property that failed first, and Property the one that failed last.
	o.Budget = cmp.Or(o.Budget, Budget)
	o.Property = found.Cause()
	small, err := shrinkTo(o)
	if err != nil || !runs.IsHarm(found.Property()) || small.Outcome.Property() == found.Property() ||
		small.Spent >= o.Budget {
		return small, err
	}
	o.Budget = o.Budget - small.Spent
	o.Property = found.Property()
	if progress := o.Progress; progress != nil {
		o.Progress = func(r Result) {
			r.Spent += small.Spent
			progress(r)
		}
	}
	withHarm, err := shrinkTo(o)
	if err != nil || withHarm.Outcome.Property() != found.Property() || withHarm.Run.Size() > maxReadableActs {
		return small, nil
	}
	return withHarm, nil
}
