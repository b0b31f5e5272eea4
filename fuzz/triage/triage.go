// Package triage turns a failing run into one short report. The fuzz targets and the commands soak,
// search, play and gallery all use it, so they report failures in the same way.
//
// A failing run has thousands of steps, of which a few matter, and its wrong step may not have
// misled any client. Whoever found it hands over the outcome, and [Failure.Investigate] looks for a
// short run in which the same bug does:
//
//  1. reduce it to a short run with the same first wrong step (packages search and shrink);
//  2. search from there for a run in which clients see the consequence (search);
//  3. shrink that run, with few operations as the first goal (shrink);
//  4. record it, with a trace page and a Porcupine page (savedrun).
//
// A short schedule is a good enough start for stage 2. Stage 1 then waits, and is skipped if stage
// 2 finds a non-linearizable history.
//
// The budgets count runs and steps, not seconds, so a failure gives the same report on every
// machine, unless [Failure.Limit] lowers them. The fuzzer's instrumentation makes the same budget
// take several times as long.
package triage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/sim"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/shell"
)

// A Failure is a failing run and how to investigate it.
type Failure struct {
	Outcome *runs.Outcome
	Origin  string // completes the title, as in "found by seed 7"
	Bug     string // ID of the mutant that this program was built with, if any

	// Schedule repeats the run. If it is nil, the Outcome's simulation does.
	Schedule *runs.Schedule

	// Scripted says that the schedule was written for this failure. No other run then replaces it,
	// and the search for harm starts from all of it: a script may lead far beyond the wrong step.
	Scripted bool

	// ShrinkBudget and HarmBudget limit the first two stages, in the units of shrink.Cost. They
	// default to shrink.Budget and search.HarmBudget. The third stage gets at most a quarter of
	// HarmBudget.
	ShrinkBudget, HarmBudget int

	// NewBar, unless it is nil, starts to show the progress of a stage. The caller supplies it
	// because the progress bar's library imports net/http, which the fuzzer would have to compile.
	NewBar func(name string, total int) Bar

	searchVerdicts string // see savedrun.File.SearchVerdicts
}

// A Bar shows how much of a stage is done.
type Bar interface {
	Set(done int)
	End()
}

const (
	shortSchedule = 1000              // acts up to which the search for harm starts from a run as it is
	maxThirdStage = shrink.Budget / 5 // more rarely shortens a run of that search
)

// Schedule returns the Failure for a schedule whose run had the outcome o.
func Schedule(s runs.Schedule, o *runs.Outcome, origin string) Failure {
	return Failure{Outcome: o, Origin: origin, Schedule: &s}
}

// Searched returns the Failure for the result of a search.
func Searched(o search.Options, r search.Result) Failure {
	f := Schedule(r.Schedule, r.Failure, "found by a search")
	// Random runs of small clusters would seldom find the failure of a plan again.
	f.Scripted = o.Method == search.Mixed && len(r.Schedule.Acts) <= shortSchedule
	return f
}

// Limit lowers the budgets so that the investigation takes no more than about this much CPU time.
func (f *Failure) Limit(cpu time.Duration) {
	// There are three stages, and on a slow machine a unit of cost takes several microseconds.
	stage := max(1, int(min(cpu, time.Hour).Microseconds()/8))
	f.ShrinkBudget = min(stage, shrink.Budget)
	if stage < search.HarmBudget {
		f.HarmBudget = stage
	}
}

// Investigate returns the most instructive short run that it finds: one with a non-linearizable
// history, or else one that violates an invariant or stalls, or else the first wrong step. The
// result depends only on the failure and the budgets. If the state machine is at fault, the error
// is a *MachineError.
func (f Failure) Investigate(ctx context.Context) (*savedrun.File, error) {
	file, err := f.investigate(ctx)
	if err == nil {
		file.SearchVerdicts = f.searchVerdicts
	}
	return file, err
}

func (f Failure) investigate(ctx context.Context) (*savedrun.File, error) {
	if err := CheckMachine(f.Outcome); err != nil {
		return nil, err
	}
	if f.Schedule != nil && f.Schedule.Probe != nil && runs.CheckOf(f.Outcome.Property()) == sim.Progress {
		return f.investigateProbe(*f.Schedule, f.Outcome.Property())
	}
	if stuck := f.findStuckProbe(); stuck != nil {
		return f.investigateProbe(*stuck.Schedule, stuck.Property())
	}
	reduce := sync.OnceValues(func() (shrink.Result, error) {
		return withProgress(f, "shrinking", cmp.Or(f.ShrinkBudget, shrink.Budget),
			func(o shrink.Options) (shrink.Result, error) { return f.reduce(ctx, o) })
	})
	// A user's predicate says itself what is wrong, so no search for harm is needed.
	if f.Outcome.Property() == runs.Refinement && f.Outcome.Refinement.IsPredicate {
		small, err := reduce()
		if err != nil {
			return nil, err
		}
		return small.File(f.Bug, small.Title(f.Outcome, f.Origin))
	}
	start := runs.Repro{Schedule: f.Schedule}
	if f.Schedule == nil || !f.Scripted && len(f.Schedule.Acts) > shortSchedule {
		small, err := reduce()
		if err != nil {
			return nil, err
		}
		start = small.Repro
	}
	budget := cmp.Or(f.HarmBudget, search.HarmBudget)
	if f.HarmBudget == 0 && isAboutTime(f.Outcome.Property()) {
		budget /= 8 // a bug that stalls the cluster rarely misleads a client, too
	}
	harm, searchErr := withProgress(f, "searching for harm", budget, func(o shrink.Options) (search.Result, error) {
		return search.Harm(ctx, start, o)
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	var small shrink.Result
	var err error
	worse := harm.Failure
	if worse == nil || worse.Anomaly == nil {
		if small, err = reduce(); err != nil {
			return nil, err
		}
	}
	// An invariant violation or a stall is more informative than a wrong step alone. If the shrunk
	// run already has one, only a non-linearizable history replaces it.
	if worse != nil && (worse.Anomaly != nil || small.Outcome.Property() == runs.Refinement) {
		budget := max(1, min(budget/4, maxThirdStage))
		small, err = withProgress(f, "shrinking", budget, func(o shrink.Options) (shrink.Result, error) {
			o.Property = worse.Property()
			return shrink.Schedule(harm.Schedule, o)
		})
		if err != nil {
			return nil, err
		}
		small.First = f.Outcome
	}
	file, err := small.File(f.Bug, small.Title(f.Outcome, f.Origin))
	if err != nil {
		return nil, err
	}
	file.Unshrunk = f.Outcome.Property()
	switch {
	case file.Harm != "":
	case searchErr != nil:
		cause, _, _ := strings.Cut(searchErr.Error(), "\n")
		file.Note = "The search for a non-linearizable history failed: " + cause
	case !slices.Contains(file.Properties(), runs.Linearizability):
		file.Note = fmt.Sprintf("No non-linearizable history was found in %s more runs.", runs.Thousands(harm.Runs))
	}
	return file, nil
}

// needsProbe reports whether the failure is a schedule that does not recover, and that a probe
// would show better. A long one hardly shrinks, because each attempt waits for the whole recovery,
// and one without an open call does not show what a client suffers.
func (f Failure) needsProbe() bool {
	if f.Schedule == nil || runs.CheckOf(f.Outcome.Cause()) != "Liveness" {
		return false
	}
	hasOpenCall := f.Outcome.Stuck != nil && f.Outcome.Stuck.Client != 0
	return !hasOpenCall || !f.Scripted && len(f.Schedule.Acts) > shortSchedule
}

// findStuckProbe looks for a failing probe, to report in place of the failure. The result is nil if
// none is needed, or if a few walks find none.
func (f Failure) findStuckProbe() *runs.Outcome {
	const walks = 8
	if !f.needsProbe() {
		return nil
	}
	s := f.Schedule
	unchecked := func(s runs.Schedule) runs.Schedule {
		s.SkipValidation, s.SkipLinearizability = true, true
		s.HarmOnly, s.Dropped = f.Schedule.HarmOnly, f.Schedule.Dropped
		return s
	}
	for seed := range uint64(walks) {
		walk := episode.Walk{Seed: seed, Machine: s.Machine, Roles: s.Roles, Watchdog: s.Watchdog, Adapt: unchecked}
		if o, err := walk.WithProbes().Run(); err == nil && runs.CheckOf(o.Property()) == sim.Progress {
			o.Schedule.SkipValidation, o.Schedule.SkipLinearizability = s.SkipValidation, false
			return o
		}
	}
	return nil
}

// investigateProbe shrinks a probe without progress. That is harm enough, so the budget of the
// search for it goes to shrinking too.
func (f Failure) investigateProbe(s runs.Schedule, property string) (*savedrun.File, error) {
	budget := min(shrink.Budget, cmp.Or(f.ShrinkBudget, shrink.Budget)+cmp.Or(f.HarmBudget, search.HarmBudget))
	small, err := withProgress(f, "shrinking", budget, func(o shrink.Options) (shrink.Result, error) {
		o.Property = property
		return shrink.Schedule(s, o)
	})
	if err != nil {
		return nil, err
	}
	small.First = f.Outcome
	file, err := small.File(f.Bug, small.Title(f.Outcome, f.Origin))
	if err != nil {
		return nil, err
	}
	file.Unshrunk = f.Outcome.Property()
	if property == sim.CallsKeepBound { // only waiting tells a slow call from one that never ends
		patient := *small.Repro.Schedule
		patient.HarmOnly, patient.SkipValidation = true, true
		o, err := patient.Run(nil)
		if err != nil {
			return nil, err
		}
		file.Eventual = o.Property()
	}
	return file, nil
}

// Rank orders failures by how much their reports say, the best first. A probe says how a call got
// stuck, unlike a recovery, but other runs show a wrong step sooner.
func Rank(o *runs.Outcome) int {
	switch {
	case o.Probed != nil:
		return 1
	case isAboutTime(o.Cause()):
		return 2
	}
	return 0
}

// reduce is the first stage.
func (f Failure) reduce(ctx context.Context, o shrink.Options) (shrink.Result, error) {
	return shrink.Failure(f.Outcome, o, func(o shrink.Options) (shrink.Result, error) {
		switch {
		case f.Schedule == nil:
			return search.ShrinkSimulation(ctx, f.Outcome, o)
		case f.Scripted:
			return shrink.Schedule(*f.Schedule, o)
		}
		return search.Shrink(ctx, *f.Schedule, f.Outcome, o)
	})
}

func isAboutTime(property string) bool {
	return slices.Contains([]string{"Liveness", "Budget", sim.Progress, runs.Recovery, runs.Fairness, runs.OneElection},
		runs.CheckOf(property))
}

func withProgress[T any](f Failure, stage string, budget int, do func(shrink.Options) (T, error)) (T, error) {
	if f.NewBar == nil {
		return do(shrink.Options{Budget: budget})
	}
	bar := f.NewBar(stage+", % of the budget", 100)
	defer bar.End()
	return do(shrink.Options{Budget: budget, Progress: func(r shrink.Result) { bar.Set(min(100, 100*r.Spent/budget)) }})
}

// WithoutCheck makes Report print commands that do not need the program check.
const WithoutCheck = ""

// Report describes a saved run, and names the code at fault, the pages, and the command that
// reproduces it. path is where the run was saved, and program is how to call the check command.
func Report(f *savedrun.File, path, program string) string {
	var b strings.Builder
	b.WriteString(f.Verdicts)
	if f.Note != "" {
		fmt.Fprintln(&b, f.Note)
	}
	trace, history := savedrun.Pages(path)
	fmt.Fprintf(&b, "\nshrunk to %s steps\n", runs.Thousands(f.Steps))
	b.WriteString(Code(f))
	fmt.Fprintf(&b, "trace page:     %s\n", trace)
	fmt.Fprintf(&b, "Porcupine page: %s\n", history)

	if !isBuiltIn(f.Repro) { // this project's commands cannot run an application's state machine
		if program != WithoutCheck {
			fmt.Fprintf(&b, "reproduce it with\n  %s replay %s\n", program, shell.Quote(path))
		}
		return b.String() + summarize(f)
	}
	play, replay, check := runs.CommandToWritePlayground(path), runs.CommandToReplay(path), "go run ./checker/cmd/check"
	if program != WithoutCheck {
		check = program
		play, replay = program+" playground "+shell.Quote(path), program+" replay "+shell.Quote(path)
	}
	fmt.Fprintf(&b, "scenario:       %s\n", runs.CommandToWriteScenario(check, path))
	if _, err := f.PlaygroundLink(path); err == nil {
		fmt.Fprintf(&b, "playground:     %s\n", play)
	}
	fmt.Fprintf(&b, "reproduce it with\n  %s\n", replay)
	if f.Bug == "" { // an injected bug needs no advice
		b.WriteString(RegressionAdvice(path) + summarize(f))
	}
	return b.String()
}

// Code returns the lines of a report that name the code at fault and its input, as far as known.
func Code(f *savedrun.File) (text string) {
	if f.Received != "" {
		text = labeled("received:", []string{abbrev.Tokens(f.Received)})
	}
	return text + labeled("code:", f.Code) + labeled("helpers:", f.Helpers) + labeled("stack:", f.Stack)
}

// labeled returns a line for each name, with a label on the first.
func labeled(label string, names []string) (text string) {
	for _, name := range names {
		text += fmt.Sprintf("%-15s %s\n", label, name)
		label = ""
	}
	return text
}
