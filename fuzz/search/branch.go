package search

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sort"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/sim"
)

// Before an invariant fails, the code has taken a step that the specification forbids. Random
// search finds such steps sooner, even on small clusters. Of many random continuations from there,
// some violate the invariant. (This is splitting, from the simulation of rare events: Kahn and
// Harris, Estimation of Particle Transmission by Random Sampling, 1951.)

const (
	branches  = 150  // continuations of a wrong step
	ends      = 2000 // alternative endings tried for a small run
	shortTail = 25   // acts of a continuation, multiplied by up to sixteen
	longHead  = 250  // a wrong step after this many acts is too late to branch from
)

// A brancher finds schedules of small clusters that violate a property, by branching from wrong
// steps.
type brancher struct {
	of       runs.Schedule
	property string
	random   *rand.Rand
	turn     int
	spent    int
	best     shrink.Result // the smallest run so far
}

// newBrancher returns a search for the violation after a wrong step, or nil if s has no wrong step.
func newBrancher(s runs.Schedule, property string) (*brancher, error) {
	if property == runs.Refinement {
		return nil, nil
	}
	w := &brancher{of: s, property: property, random: rand.New(rand.NewPCG(uint64(s.Seed), 0))}
	isWrong, err := w.goesWrong(s, len(s.Acts))
	if err != nil || !isWrong {
		return nil, err
	}
	return w, nil
}

// shrinkBest shrinks one schedule after another briefly, until one has few acts, and shrinks that
// one fully. The schedules come first from a direct search, then from continuations of wrong steps.
// If there are none, it shrinks the original.
func (w *brancher) shrinkBest(ctx context.Context, o shrink.Options) (shrink.Result, error) {
	direct, spent, err := searchClusters(ctx, w.of, smallClusters, w.property, o.Budget/4)
	w.spent += spent
	for found := true; err == nil && found && (w.best.Outcome == nil || w.best.Repro.Size() > shrink.Readable); {
		var start runs.Schedule
		if found = len(direct) > 0; found {
			start, direct = direct[0], direct[1:]
		} else {
			start, found, err = w.nextViolation(ctx, o.Budget*3/4)
		}
		if found && err == nil {
			err = w.shrink(start, o, o.Budget/8)
		}
	}
	if err != nil {
		return shrink.Result{}, err
	}
	last := &w.of
	if w.best.Outcome != nil {
		last = w.best.Repro.Schedule
	}
	if last != nil {
		err = w.shrink(*last, o, o.Budget-w.spent)
	}
	w.best.Spent = w.spent
	return w.best, err
}

// shrink shrinks a schedule within a budget, and repeats with another ending if that is shorter.
func (w *brancher) shrink(s runs.Schedule, o shrink.Options, budget int) error {
	all := o.Budget
	o.Budget = max(1, budget)
	small, err := shrink.Schedule(s, o)
	if err != nil {
		return err
	}
	w.spent += small.Spent
	if w.best.Outcome == nil || small.Weight < w.best.Weight {
		w.best = small
	}
	if small.Repro.Schedule == nil || small.Outcome.Steps > longHead || w.spent > all*3/4 {
		return nil
	}
	again, found, err := w.shorterEnding(*small.Repro.Schedule, small.Outcome.Steps)
	if err != nil || !found {
		return err
	}
	o.Budget = all
	return w.shrink(again, o, budget)
}

// nextViolation returns a schedule that violates the property, if it finds one within the budget.
func (w *brancher) nextViolation(ctx context.Context, budget int) (s runs.Schedule, found bool, err error) {
	for ctx.Err() == nil && w.spent < budget && !found {
		small := smallClusters[1+w.turn%(len(smallClusters)-1)] // a single node rarely violates agreement
		w.turn++
		r, err := Search(ctx, Options{Method: "pos", Seed: w.random.Uint64(), Runs: batchRuns, Refined: true,
			Small: small, Roles: w.of.Roles, Properties: []string{runs.Refinement}})
		if w.spent += shrink.Cost(r.Runs, r.Steps, true); err != nil {
			return s, false, err
		} else if r.Failure != nil {
			if s, found, err = w.branch(r.Schedule); err != nil {
				return s, false, err
			}
		}
	}
	return s, found, ctx.Err()
}

// branch continues a schedule from its wrong step in many ways.
func (w *brancher) branch(s runs.Schedule) (runs.Schedule, bool, error) {
	acts, err := w.untilWrong(s)
	for range branches {
		if err != nil || len(acts) > longHead {
			break
		}
		run := &continued{acts, newPOS(w.random, shortTail<<w.random.IntN(5))}
		var o *runs.Outcome
		if o, err = w.run(s, run, false); err == nil && o.Breaks(w.property) {
			s.Acts, s.Unrefined = o.Schedule.Acts, true
			return s, true, nil
		}
	}
	return s, false, err
}

// shorterEnding looks for another ending of a small schedule that violates the property in fewer
// steps.
func (w *brancher) shorterEnding(s runs.Schedule, steps int) (best runs.Schedule, found bool, err error) {
	acts, err := w.untilWrong(s)
	for range ends {
		if err != nil {
			break
		}
		run := &continued{acts, newPOS(w.random, shortTail<<w.random.IntN(3))}
		var o *runs.Outcome
		if o, err = w.run(s, run, false); err == nil && o.Breaks(w.property) && o.Steps < steps {
			best, found, steps = s, true, o.Steps
			best.Acts, best.Unrefined = o.Schedule.Acts, true
		}
	}
	return best, found, err
}

// untilWrong returns the acts up to the wrong step.
func (w *brancher) untilWrong(s runs.Schedule) ([]sim.Act, error) {
	var failed error
	n := sort.Search(len(s.Acts), func(acts int) bool {
		isWrong, err := w.goesWrong(s, acts)
		failed = cmp.Or(failed, err)
		return isWrong || failed != nil
	})
	return slices.Clip(s.Acts[:n]), failed
}

// goesWrong reports whether a run with only the first acts of s takes a wrong step.
func (w *brancher) goesWrong(s runs.Schedule, acts int) (bool, error) {
	o, err := w.run(s, &continued{s.Acts[:acts], idle{}}, true)
	return err == nil && o.Refinement != nil, err
}

func (w *brancher) run(s runs.Schedule, scheduler sim.Scheduler, refined bool) (*runs.Outcome, error) {
	s.Roles, s.Unjudged, s.Unrefined = w.of.Roles, w.property != "Linearizability", !refined
	o, err := s.Record(scheduler)
	if err == nil {
		w.spent += shrink.Cost(1, o.Steps, refined)
	}
	return o, err
}

// idle is a Scheduler that has no acts.
type idle struct{}

func (idle) Next(sim.View) (sim.Act, bool) { return sim.Act{}, false }
