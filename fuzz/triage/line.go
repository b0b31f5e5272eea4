package triage

import (
	"context"
	"fmt"

	"multipaxos/fuzz/line"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/shrink"
)

// This file finds the report's line to type: a short schedule that fails like the run that was
// found. A quick search comes before the first shrunk run, and a longer one may follow that run.
// Either may meet a wrong response, whose run then becomes the report.

const (
	quickLineBudget = 1_000_000 // limits the shrink.Cost of the search until the first shrunk run
	lineBudget      = 5_000_000 // limits the whole search
)

// canHaveLine reports whether FuzzSchedule could show the failure. That target has only this
// project's roles, machines and checks. It also ends at a step that differs from the specification,
// so a line cannot show that edited code breaks a rule.
func (f Failure) canHaveLine() bool {
	o := f.Outcome
	isOwn := isBuiltIn(o.Run) && o.Roles.Acceptor == nil && o.ExtraCheck == nil
	return isOwn && (!o.SkipValidation || o.ShowsHarm())
}

// newLineSearch returns the search for the failure's line.
func (f Failure) newLineSearch(ctx context.Context) *line.Search {
	// A wrong response would take the place of a stuck call or of the user's predicate in the report.
	wantsHarm := !isAboutTime(f.Outcome.Cause()) && !f.breaksPredicate()
	return line.NewSearch(ctx, f.Outcome, wantsHarm)
}

// searchLines continues f.lines up to this cost, if the report has a line.
func (f Failure) searchLines(ctx context.Context, budget int) error {
	if f.lines != nil {
		// An error means that a step of some line did not return. The other stages still have a report.
		_, _ = withProgress(f, "searching for a short schedule", min(budget, f.harmBudget()/2),
			func(o shrink.Options) (any, error) { return nil, f.lines.Continue(o) })
	}
	return ctx.Err()
}

// hasHarmfulLine reports whether the search for a line has met a wrong response.
func (f Failure) hasHarmfulLine() bool { return f.lines != nil && f.lines.Harm != nil }

// bestLine returns the outcome of the report's line so far, or nil.
func (f Failure) bestLine() *runs.Outcome {
	if f.lines == nil || f.lines.Best == nil {
		return nil
	}
	return f.lines.Best.Outcome
}

// needsBetterLine reports whether the report lacks its line, or the line lacks the wrong response
// that the shrunk run has.
func (f Failure) needsBetterLine(shrunk *savedrun.File) bool {
	best := f.bestLine()
	return f.lines != nil && (best == nil || showsWrongResponse(shrunk) && best.WrongResponse() == nil)
}

// describeLine returns what a report says about the line so far.
func (f Failure) describeLine() string {
	if f.lines == nil {
		return ""
	}
	best := f.lines.Best
	if best == nil {
		return "no short schedule was found that fails in the same way\n"
	}
	shows := "has the failure that was found first"
	if best.Outcome.WrongResponse() != nil {
		shows += ", and then a wrong response"
	}
	if best.FailsInRecovery() {
		shows += " (only in its recovery: the moves do not explain the failure)"
	}
	return fmt.Sprintf("this schedule %s; add it to fuzz/targets_test.go with\n  f.Add([]byte(%q))\n", shows, best.Line)
}
