package triage

import (
	"cmp"
	"context"
	"fmt"

	"multipaxos/fuzz/line"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
)

// This file finds the report's line to type: a short schedule that fails like the run that was
// found. The same search often finds a wrong response, which then saves the other stages.

// lineBudget limits the search for a line. If that finds no wrong response, the other stages begin
// this much later.
const lineBudget = 3_000_000

// canHaveLine reports whether FuzzSchedule could show the failure. That target has only this
// project's roles, machines and checks. It also ends at a step that differs from the specification,
// so a line cannot show that edited code breaks a rule.
func (f Failure) canHaveLine() bool {
	o := f.Outcome
	isOwn := isBuiltIn(o.Run) && o.Roles.Acceptor == nil && o.ExtraCheck == nil
	return isOwn && (!o.SkipValidation || o.ShowsHarm())
}

// findLine searches for the line, within half of the budget for harm.
func (f Failure) findLine(ctx context.Context) (line.Result, error) {
	// A wrong response would take the place of a stuck call or of the user's predicate in the report.
	wantsHarm := !isAboutTime(f.Outcome.Cause()) && !f.breaksPredicate()
	budget := min(lineBudget, f.harmBudget()/2)
	// An error means that a step of some line did not return. The other stages still have a report.
	result, _ := withProgress(f, "searching for a short schedule", budget, func(o shrink.Options) (line.Result, error) {
		return line.Find(ctx, f.Outcome, wantsHarm, o)
	})
	return result, ctx.Err()
}

// shrinkLine returns the run for the pages, given a line's run with a wrong response.
func (f Failure) shrinkLine(ctx context.Context, r runs.Run) (*savedrun.File, error) {
	file, err := f.shrinkHarm(r, runs.Linearizability)
	if err != nil || file.Steps <= shortPage {
		return file, err
	}
	return f.orShorterPlan(ctx, file)
}

// shortPage is the number of steps up to which a line's shrunk run is good enough for the pages.
const shortPage = 60

// orShorterPlan returns the run of a line, or a shorter one from a brief search with plans. A plan
// delivers only the messages that matter, so its run often shrinks further.
func (f Failure) orShorterPlan(ctx context.Context, file *savedrun.File) (*savedrun.File, error) {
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

// harmBudget returns the budget of the search for harm.
func (f Failure) harmBudget() int {
	if f.HarmBudget == 0 && isAboutTime(f.Outcome.Property()) {
		return search.HarmBudget / 8 // a bug that stalls the cluster rarely gives a wrong response as well
	}
	return cmp.Or(f.HarmBudget, search.HarmBudget)
}

// describeLine returns what a report says about the line. best may be nil.
func describeLine(best *line.Trial) string {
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
