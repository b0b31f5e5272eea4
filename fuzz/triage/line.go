package triage

import (
	"context"
	"fmt"

	"multipaxos/fuzz/line"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
)

// This file finds the report's line to type: a short schedule that fails like the run that was
// found. The search has two parts. A short one comes before the first shrunk run, and a longer one
// begins the search for harm. Either may meet a wrong response, whose run then becomes the report.

// lineBudget limits both parts of the search for a line together.
const lineBudget = 3_000_000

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

// searchLines runs a part of f.lines, if the report has a line. It returns the run with a wrong
// response that the search has met, or nil.
func (f Failure) searchLines(ctx context.Context, part func(*line.Search, shrink.Options) error) (*runs.Run, error) {
	if f.lines == nil {
		return nil, nil
	}
	budget := min(lineBudget, f.harmBudget()/2)
	// An error means that a step of some line did not return. The other stages still have a report.
	harm, _ := withProgress(f, "searching for a short schedule", budget, func(o shrink.Options) (*runs.Run, error) {
		err := part(f.lines, o)
		return f.lines.Harm, err
	})
	return harm, ctx.Err()
}

// shortPage is the number of steps up to which a line's shrunk run is good enough for the pages.
const shortPage = 60

// orShorterPlan returns the shrunk run of a line, or a shorter one from a brief search with plans.
// A plan delivers only the messages that matter, so its run often shrinks further.
func (f Failure) orShorterPlan(ctx context.Context, file *savedrun.File) (*savedrun.File, error) {
	if file.Steps <= shortPage {
		return file, nil
	}
	budget := min(lineBudget, f.harmBudget()/2)
	found, err := withProgress(f, "searching for a shorter run", budget, func(o shrink.Options) (search.Result, error) {
		return search.Harm(ctx, f.Outcome.Run, o)
	})
	if err != nil || found.Failure == nil || found.Failure.WrongResponse() == nil {
		return file, ctx.Err()
	}
	other, err := f.shrinkHarm(found.Schedule, runs.Linearizability)
	if err != nil || other.Steps < file.Steps {
		return other, err
	}
	return file, nil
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
	shows := "has the same first failure"
	if best.Outcome.WrongResponse() != nil {
		shows += ", and then a wrong response"
	}
	if best.FailsInRecovery() {
		shows += " (only in its recovery: the moves do not explain the failure)"
	}
	return fmt.Sprintf("this schedule %s; add it to fuzz/targets_test.go with\n  f.Add([]byte(%q))\n", shows, best.Line)
}
