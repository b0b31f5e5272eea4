package triage

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"multipaxos/fuzz/line"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
	"multipaxos/internal/text/digits"
)

// This file has the later stages of an investigation. The user has a shrunk run by then, which
// often shows only a wrong step. These stages search for a run in which the same bug harms a
// client, first among short schedules and then with plans, and shrink that run.

// searchForHarm is the second and the third stage. If it finds no better run, it returns shrunk
// with a note on the search.
func (f Failure) searchForHarm(ctx context.Context, shrunk *savedrun.File) (*savedrun.File, error) {
	if f.lines != nil && f.lines.Harm != nil { // shrunk is that run already
		return f.orShorterPlan(ctx, shrunk)
	}
	harm, err := f.searchLines(ctx, (*line.Search).Finish)
	if err != nil {
		return nil, err
	}
	if harm == nil {
		return f.searchPlans(ctx, shrunk)
	}
	file, err := f.shrinkHarm(*harm, runs.Linearizability)
	if err != nil {
		return nil, err
	}
	return f.orShorterPlan(ctx, file)
}

// harmBudget returns the budget of the search for harm.
func (f Failure) harmBudget() int {
	if f.HarmBudget == 0 && isAboutTime(f.Outcome.Property()) {
		return search.HarmBudget / 8 // a bug that stalls the cluster rarely gives a wrong response as well
	}
	return cmp.Or(f.HarmBudget, search.HarmBudget)
}

// searchPlans is searchForHarm with plans, which are generated runs; see search.Harm.
func (f Failure) searchPlans(ctx context.Context, shrunk *savedrun.File) (*savedrun.File, error) {
	start := shrunk.Run
	if f.isGoodStart() {
		start = f.Outcome.Run
	}
	budget := f.harmBudget()
	found, searchErr := withProgress(f, "searching for harm", budget, func(o shrink.Options) (search.Result, error) {
		return search.Harm(ctx, start, o)
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	found = f.orOriginal(found)

	file := shrunk
	showsMore := severity(found.Failure) > severity(shrunk.Outcome())
	endsAtWrongResponse := found.Failure != nil && found.Failure.WrongResponse() != nil
	if showsMore || endsAtWrongResponse { // the latter shrinks well, and may get shorter than shrunk
		var err error
		if file, err = f.shrinkHarm(found.Schedule, found.Failure.Property()); err != nil {
			return nil, err
		}
		if isLongWrongResponse(shrunk) && file.Steps >= shrunk.Steps && f.Goal != WrongResponse {
			return shrunk, nil
		}
	}
	switch {
	case file.Harm != "": // the run shows a wrong response, and needs no note
	case searchErr != nil:
		cause, _, _ := strings.Cut(searchErr.Error(), "\n")
		file.Note = "The search for a non-linearizable history failed: " + cause
	case !showsWrongResponse(file):
		file.Note = fmt.Sprintf("No non-linearizable history was found in %s more runs.", digits.Thousands(found.Runs))
	}
	return file, nil
}

// shrinkHarm is the third stage, for a run that violates the property.
func (f Failure) shrinkHarm(r runs.Run, property string) (*savedrun.File, error) {
	budget := max(1, min(f.harmBudget()/4, maxThirdStage))
	small, err := withProgress(f, "shrinking", budget, func(o shrink.Options) (shrink.Result, error) {
		o.Property = property
		return shrink.Run(r, o)
	})
	if err != nil {
		return nil, err
	}
	return f.record(small)
}

// isGoodStart reports whether a search or shrinking can start from the original run as it is.
func (f Failure) isGoodStart() bool {
	if f.Outcome.IsRandom() {
		return false // only a list of acts can be continued
	}
	return f.Scripted || len(f.Outcome.Acts) <= shortSchedule
}

// orOriginal returns the result of the search, or the original run if that shows more. The first
// stage often loses what followed the wrong step, and the search may not find it again.
func (f Failure) orOriginal(found search.Result) search.Result {
	if !f.Outcome.IsRandom() && severity(f.Outcome) > severity(found.Failure) {
		found.Failure = f.Outcome
		found.Schedule = f.Outcome.Run
	}
	return found
}

// severity orders runs by what they show: at most a wrong step, a broken rule, harm, and a wrong
// response. o may be nil.
func severity(o *runs.Outcome) int {
	switch {
	case o == nil:
		return 0
	case o.Property() == runs.Linearizability:
		return 3
	case runs.IsHarm(o.Property()):
		return 2
	case runs.IsRule(o.Property()):
		return 1
	}
	return 0
}
