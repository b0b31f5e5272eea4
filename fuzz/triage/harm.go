package triage

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
	"multipaxos/internal/text/digits"
)

// This file has the later stages of an investigation. The user has a shrunk run by then, which
// often shows only a wrong step. These stages look for a short run in which the same bug harms a
// client. Such a run comes from the search for a line to type (line.go), or else from search.Harm,
// which tries plans: generated runs in which an adversary orders the messages.

const (
	shortPage   = 60        // the steps up to which a line's shrunk run is good enough for the pages
	briefSearch = 3_000_000 // the cost of looking for a shorter run than that of a line
)

// searchForHarm returns a better run than best, or else best with a note on the search.
func (f Failure) searchForHarm(ctx context.Context, best *savedrun.File) (_ *savedrun.File, err error) {
	if !f.hasHarmfulLine() {
		start := best.Run
		if f.isGoodStart() {
			start = f.Outcome.Run
		}
		return f.searchPlans(ctx, start, f.harmBudget(), best)
	}
	if !showsWrongResponse(best) || isLongWrongResponse(best) { // otherwise best is as good as the line's run
		best, err = f.shrinkHarm(f.lines.Harm.Outcome.Run, runs.Linearizability)
	}
	if err != nil || best.Steps <= shortPage {
		return best, err
	}
	// A plan delivers only the messages that matter, so its run often shrinks further.
	return f.searchPlans(ctx, f.Outcome.Run, min(briefSearch, f.harmBudget()/2), best)
}

// harmBudget returns the budget of the search for harm.
func (f Failure) harmBudget() int {
	if f.HarmBudget == 0 && isAboutTime(f.Outcome.Property()) {
		return search.HarmBudget / 8 // a bug that stalls the cluster rarely gives a wrong response as well
	}
	return cmp.Or(f.HarmBudget, search.HarmBudget)
}

// searchPlans searches for the harm of the bug that start shows. It returns the shrunk run that it
// has found, if that is better than best. A note says why the result has no wrong response.
func (f Failure) searchPlans(ctx context.Context, start runs.Run, budget int,
	best *savedrun.File) (*savedrun.File, error) {
	found, searchErr := withProgress(f, "searching for harm", budget, func(o shrink.Options) (search.Result, error) {
		return search.Harm(ctx, start, o)
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	found = f.orOriginal(found)

	showsMore := severity(found.Failure) > severity(best.Outcome())
	if showsMore || found.Failure != nil && found.Failure.WrongResponse() != nil {
		file, err := f.shrinkHarm(found.Schedule, found.Failure.Property())
		if err != nil {
			return nil, err
		}
		// The goal WrongResponse prefers a run that ends at that response, however long it is.
		if showsWrongResponse(best) && best.Steps <= file.Steps && f.Goal != WrongResponse {
			return best, nil
		}
		best = file
	}
	switch {
	case best.Harm != "": // the run shows a wrong response, and needs no note
	case searchErr != nil:
		cause, _, _ := strings.Cut(searchErr.Error(), "\n")
		best.Note = "The search for a non-linearizable history failed: " + cause
	case !showsWrongResponse(best):
		best.Note = fmt.Sprintf("No non-linearizable history was found in %s more runs.", digits.Thousands(found.Runs))
	}
	return best, nil
}

// shrinkHarm shrinks a run that a search has found, so that it still violates the property.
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
