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

// The search for a line has two rounds. These are its total costs after each of them.
const (
	quickLineBudget = 3_000_000  // the first stage follows, so that the user has a page to look at
	fullLineBudget  = 12_000_000 // the search with plans follows
)

// newLineSearch returns nil if the report has no line. FuzzSchedule has only this project's roles,
// machines and checks. It also ends at a step that differs from the specification, so a line cannot
// show that edited code breaks a rule.
func (f Failure) newLineSearch() *line.Search {
	o := f.Outcome
	isOwn := isBuiltIn(o.Run) && o.Roles.Acceptor == nil && o.ExtraCheck == nil
	if !f.WantsLine || !isOwn || o.SkipValidation && !o.ShowsHarm() {
		return nil
	}
	return line.NewSearch(o, !isAboutTime(o.Cause()))
}

// searchLines continues a search up to a total cost, or half of the budget for harm. If a client
// has got a wrong response, it returns that run, shrunk. lines may be nil.
func (f Failure) searchLines(ctx context.Context, lines *line.Search, total int) (*savedrun.File, error) {
	if lines == nil {
		return nil, nil
	}
	total = min(total, f.harmBudget()/2)
	// An error means that a step of some line did not return. The other stages still have a report.
	_, _ = withProgress(f, "searching for a short schedule", total, func(o shrink.Options) (any, error) {
		return nil, lines.Continue(ctx, o)
	})
	if ctx.Err() != nil || lines.Harm == nil {
		return nil, ctx.Err()
	}
	file, err := f.shrinkHarm(*lines.Harm, runs.Linearizability)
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
	budget := min(quickLineBudget, f.harmBudget()/2)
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

// describeLine returns what a report says about the line. lines may be nil.
func describeLine(lines *line.Search) string {
	if lines == nil {
		return ""
	}
	best := lines.Best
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
