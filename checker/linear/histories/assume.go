package histories

import (
	"cmp"
	"time"

	"multipaxos/checker/linear"
)

// Most histories do not state their initial state, and a wrong guess must not become a verdict. So
// a history is checked under the prescribed interpretation first, and after a violation under the
// other plausible ones, which guess.go lists.
//
// For example, the only operation on a register is a read that returns 0. By default a register
// starts as nil, so the read is a violation. But from the initial state 0 the history passes. It
// therefore gets no verdict, and the report says to pass --initial 0 if that assumption holds.

// An interpretation is a model and an initial state with which a history can be checked.
type interpretation struct {
	model   model
	initial string

	// flags is empty for the interpretation that the options or the model's defaults prescribe. For
	// any other, it holds the flags that would select it: such an assumption never yields a pass.
	flags string
}

// judgeInterpretations returns the report of the interpretation that explains most of the history.
// A pass that needs an assumption becomes no verdict.
func (f *File) judgeInterpretations(options linear.Options) (*linear.Report, error) {
	if f.interpretations == nil {
		return linear.Check(f.History, options)
	}
	var best, prescribed *linear.Report
	var chosen interpretation
	limit := options.Limit
	for _, i := range f.interpretations {
		h := *f.History
		if h.Search == nil {
			h.Machine, h.Initial = i.model.machine, i.initial
		}
		if i.flags != "" && limit > 0 { // The assumptions share one limit.
			options.Limit = max(1, limit/time.Duration(len(f.interpretations)))
		}
		report, err := linear.Check(&h, options)
		if err != nil {
			return nil, err
		}
		report.Machine = i.model.name
		if i.flags == "" {
			prescribed = report
		}
		if best == nil || explainsMore(report, best) {
			best, chosen = report, i
			f.History.Machine, f.History.Initial = h.Machine, h.Initial
		}
		prescribedHasNoVerdict := chosen.flags == "" && best.Verdict == linear.Unknown
		if best.Passed() || prescribedHasNoVerdict {
			break
		}
	}
	if best.Passed() && chosen.flags != "" {
		best.Verdict = linear.Unknown
		best.Reason = "the history is linearizable only under an assumption; if it holds, pass " + chosen.flags
		if prescribed != nil {
			best.Counterexample, best.Smallest = prescribed.Counterexample, prescribed.Smallest
		}
	}
	if f.History.Search == nil {
		f.stateInitial(best, chosen.initial)
	}
	return best, nil
}

// stateInitial adds the initial state to a report: as an assumption if the verdict may rest on it,
// and otherwise as a note.
func (f *File) stateInitial(report *linear.Report, initial string) {
	bad := report.Counterexample
	isStale := bad != nil && bad.Operation != nil && f.isStale != nil && f.isStale(bad.Operation)
	if f.assumesInitial && report.Verdict != linear.Unknown && !isStale {
		report.Assumptions = []string{"the initial state is " + cmp.Or(initial, "empty") + " (--initial sets another)"}
	} else {
		report.Notes = append(report.Notes, "initial state "+cmp.Or(initial, "(empty)")+" (--initial sets another)")
	}
}

// explainsMore prefers a pass, then no verdict, then the later violation.
func explainsMore(a, b *linear.Report) bool {
	if a.Verdict != b.Verdict {
		return a.Verdict == linear.Linearizable || a.Verdict == linear.Unknown && b.Verdict == linear.Violation
	}
	return a.Counterexample != nil && b.Counterexample != nil && a.Counterexample.Event > b.Counterexample.Event
}
