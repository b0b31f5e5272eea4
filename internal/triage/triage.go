// Package triage turns a failing run into one short report. The fuzz targets and the commands soak,
// search, play and gallery all use it, so they report failures in the same way.
//
// It shrinks the run to its first wrong step, searches on for a run in which clients see the
// consequence, shrinks that, and saves it with a trace page and a Porcupine page.
package triage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/host"
	"multipaxos/fuzz/filed"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
	"multipaxos/internal/progress"
)

// A Failure is a failing run and how to investigate it.
type Failure struct {
	Outcome *runs.Outcome
	Origin  string // completes the title, as in "found by seed 7"
	Bug     string // ID of the mutant that this program was built with, if any

	// Shrink shrinks the run.
	Shrink func(shrink.Options) (shrink.Result, error)

	// Start, if not nil, is where the search for harm starts, in place of the shrunk run.
	Start *runs.Schedule

	// ShrinkBudget and HarmBudget limit the first two stages, in the units of shrink.Cost. They
	// default to shrink.Budget and search.HarmBudget. The last stage gets half of HarmBudget.
	ShrinkBudget, HarmBudget int
}

// Schedule returns the Failure for a schedule whose run had the outcome o.
func Schedule(ctx context.Context, s runs.Schedule, o *runs.Outcome, origin string) Failure {
	return Failure{Outcome: o, Origin: origin, Shrink: func(options shrink.Options) (shrink.Result, error) {
		return search.Shrink(ctx, s, o, options)
	}}
}

// Investigate returns the most instructive short run that it finds: one with a non-linearizable
// history, or else one that violates an invariant or stalls, or else the first wrong step. The
// result depends only on the failure and the budgets.
func (f Failure) Investigate(ctx context.Context) (*filed.File, error) {
	budget := cmp.Or(f.ShrinkBudget, shrink.Budget)
	small, err := withProgress("shrinking", budget, func(o shrink.Options) (shrink.Result, error) {
		return shrink.Failure(f.Outcome, o, f.Shrink)
	})
	if err != nil {
		return nil, err
	}
	start := small.Repro
	if f.Start != nil {
		start = runs.Repro{Schedule: f.Start}
	}
	budget = cmp.Or(f.HarmBudget, search.HarmBudget)
	harm, searchErr := withProgress("searching for harm", budget, func(o shrink.Options) (search.Result, error) {
		return search.Harm(ctx, start, o)
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	// An invariant violation or a stall is more informative than a wrong step alone. If the shrunk
	// run already has one, only a non-linearizable history replaces it.
	if worse := harm.Failure; worse != nil && (worse.Anomaly != nil || small.Outcome.Property() == runs.Refinement) {
		small, err = withProgress("shrinking", budget/2, func(o shrink.Options) (shrink.Result, error) {
			o.Property = worse.Property()
			return shrink.Schedule(harm.Schedule, o)
		})
		if err != nil {
			return nil, err
		}
		small.First = f.Outcome
	}
	file, err := small.File(f.Bug, small.Title(f.Outcome, f.Origin))
	switch {
	case err != nil:
		return nil, err
	case file.Harm != "":
	case searchErr != nil:
		cause, _, _ := strings.Cut(searchErr.Error(), "\n")
		file.Note = "The search for a non-linearizable history failed: " + cause
	case !slices.Contains(file.Properties(), runs.Linearizability):
		file.Note = fmt.Sprintf("No non-linearizable history was found in %s more runs.", runs.Thousands(harm.Runs))
	}
	return file, nil
}

func withProgress[T any](stage string, budget int, do func(shrink.Options) (T, error)) (T, error) {
	bar := progress.New(stage+", % of the budget", 100)
	defer bar.End()
	return do(shrink.Options{Budget: budget, Progress: func(r shrink.Result) { bar.Set(min(100, 100*r.Spent/budget)) }})
}

// Report describes a saved run, and names its pages and the command that reproduces it. path is
// where the run was saved, and program is how to call the check command.
func Report(f *filed.File, path, program string) string {
	var b strings.Builder
	b.WriteString(f.Verdicts)
	if f.Note != "" {
		fmt.Fprintln(&b, f.Note)
	}
	trace, history := filed.Pages(path)
	fmt.Fprintf(&b, "\nshrunk to %s steps\n", runs.Thousands(f.Steps))
	fmt.Fprintf(&b, "trace page:     %s\n", trace)
	fmt.Fprintf(&b, "Porcupine page: %s\n", history)
	fmt.Fprintf(&b, "reproduce it with\n  %s replay %s\n", program, host.Quoted(path))
	return b.String()
}
