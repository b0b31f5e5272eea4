package search

import (
	"cmp"
	"context"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"sync"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/plan"
	"multipaxos/fuzz/shrink"
)

// This file searches for the harm of a known bug. A check often catches a bug early, as a wrong
// step. That does not yet show that a client could suffer. So the search looks for a run in which
// the same code gives a client a wrong response.
//
// Such runs are rare, but they come in stages: a wrong step, a broken invariant, a state that puts
// a decision at risk, a wrong response. The search keeps a population of plans for each stage (see
// population.go), and spends most runs on their mutations, as simulations of rare events do. A plan
// is a sequence of episodes, such as elections and restarts; see package plan. An adversarial
// plan tries to get a slot decided twice, and ends with an episode called the challenge. The origin
// is the run that has shown the bug.

// HarmBudget is the default budget of [Harm], in the units of [shrink.Cost].
const HarmBudget = 2 * shrink.Budget

const (
	harmEpisodes = 12        // the number of episodes of the longest plan that is mutated
	harmBatch    = 16        // plans that run at once; a constant, so that all machines run the same
	firstRestart = 1_000_000 // the shrink.Cost after which the populations are first cleared
	shortRun     = 300       // a run with at most this many steps shrinks quickly
)

// Harm looks for a short run in which clients see the consequence of a bug: a history that is not
// linearizable. from is a run that shows the bug, usually as a step that the specification forbids.
//
// The search runs plans of episodes, most of them adversarial, on small bank clusters whose clients
// all use one account. It does not stop at broken invariants. A machine other than the built-in
// ones keeps its own operations.
//
// If the search succeeds, Result.Failure has a WrongResponse. Otherwise Result.Failure is the
// shortest run that violated an invariant or stalled, or nil. The result depends only on from and
// o.Budget, whose default is HarmBudget.
func Harm(ctx context.Context, from runs.Run, o shrink.Options) (Result, error) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // see runs.Soak
	origin, err := from.Do(nil)
	if err != nil {
		return Result{}, err
	}
	h := &harmSearch{random: rand.New(rand.NewPCG(1, 0)), origin: origin, options: o}
	h.options.Budget = cmp.Or(o.Budget, HarmBudget)
	// First let the origin itself go on past broken invariants (KeepGoing): it may come to harm.
	if !from.IsRandom() {
		run := from.Canonical()
		run.KeepGoing = true
		run.SkipLinearizability = true
		run.SkipValidation = true
		o, err := run.By(runs.Follow(run.Acts)).Do(nil)
		if err != nil {
			return Result{}, err
		}
		h.keepIfBest(o)
		if o.WrongResponse() != nil && run.Calls != nil && o.Steps <= shortRun {
			return h.result, nil // it already shows the harm, with operations that are easy to read
		}
	}
	h.fresh = freshPlans{origin: origin, random: h.random, hurry: ctx.Done()}
	err = h.fresh.findPrefixes(from)
	for err == nil && h.spent < h.options.Budget && ctx.Err() == nil {
		// A population can get stuck on plans that lead nowhere, so it starts over now and then.
		if h.spent >= h.restartAt && len(h.populations[wrongResponse].niches) == 0 {
			h.populations = [stages]population{}
			h.restartAt = h.spent + max(firstRestart, h.spent/2)
		}
		err = h.runBatch()
	}
	return h.result, cmp.Or(err, ctx.Err())
}

// The stages of harm.
const (
	wrongStep = iota
	brokenInvariant
	unsafeState
	wrongResponse
	stages
)

// A harmSearch is the state of one call of Harm.
type harmSearch struct {
	random      *rand.Rand
	origin      *runs.Outcome // the run that has shown the bug
	options     shrink.Options
	fresh       freshPlans         // draws new plans
	populations [stages]population // for each stage, the plans that have reached it
	spent       int                // the shrink.Cost so far
	restartAt   int                // the value of spent at which the populations are next cleared
	result      Result
}

// mutationShare says how often the next plan is a mutation from each stage, in percent. The last
// stage draws first, and each share applies to what the later stages have left.
var mutationShare = [stages]int{wrongStep: 33, brokenInvariant: 33, unsafeState: 50, wrongResponse: 50}

// nextPlan returns a mutation or a new plan. The plan skips the recovery.
func (h *harmSearch) nextPlan() (p plan.Plan) {
	for stage := stages - 1; stage >= 0; stage-- {
		population := &h.populations[stage]
		if len(population.niches) > 0 && h.random.IntN(100) < mutationShare[stage] {
			return population.pick(h.random).mutate(h.random)
		}
	}
	if h.random.IntN(10) == 0 {
		p = h.fresh.ordinary()
	} else {
		p = h.fresh.adversarial()
	}
	p.SkipRecovery = true
	return p
}

// runBatch runs the next plans concurrently.
func (h *harmSearch) runBatch() error {
	var (
		plans   [harmBatch]plan.Plan
		results [harmBatch]*plan.Run
		errs    [harmBatch]error
		running sync.WaitGroup
	)
	for i := range plans {
		if i == 0 {
			plans[i] = h.fresh.ordinary() // only its recovery can show a stall
		} else {
			plans[i] = h.nextPlan()
		}
		running.Go(func() { results[i], errs[i] = plans[i].Run() })
	}
	running.Wait()
	if err := cmp.Or(errs[:]...); err != nil {
		return err
	}
	for i, r := range results {
		h.keepIfBest(r.Outcome)
		h.populate(plans[i], r)
	}
	return nil
}

// populate adds a plan to the populations of the stages that its run has reached.
func (h *harmSearch) populate(p plan.Plan, r *plan.Run) {
	if !p.IsAdversarial() && r.Violation() == nil && r.WrongResponse() == nil {
		return // adversarial plans are far more likely to get beyond a wrong step
	}
	var events [stages]uint64 // the event with which the run reached each stage, or 0
	if r.WrongStep() != nil {
		events[wrongStep] = max(1, r.WrongStep().Seq)
	}
	if breaksInvariant(r.Outcome) {
		events[brokenInvariant] = r.Violation().Event
	}
	if r.WrongResponse() != nil {
		events[wrongResponse] = r.WrongResponse().Event
	}
	for stage, event := range events {
		if event == 0 {
			continue
		}
		first := r.EpisodeOf(event)
		// r.Ends has the state after each episode, but not after one that the failure has cut
		// short, nor after a challenge.
		if first == len(r.Ends) && (first < len(p.Episodes) || p.IsAdversarial()) {
			h.populations[stage].add(h.random, plan.SlotState{}, niche{plan: p, at: first, events: event})
		}
		for at := first; at < min(len(r.Ends), harmEpisodes); at++ {
			for _, state := range r.Ends[at].Slots {
				reached := stage
				if state.Unsafe() {
					reached = max(stage, unsafeState)
				}
				h.populations[reached].add(h.random, state, niche{plan: p, at: at, events: r.Ends[at].Event})
			}
		}
	}
}

func breaksInvariant(o *runs.Outcome) bool {
	v := o.Violation()
	return v != nil && runs.CheckOf(v.Property) != "Liveness" && v.Property != "Budget"
}

// keepIfBest charges a run to the budget, and keeps it if it is the best so far.
func (h *harmSearch) keepIfBest(o *runs.Outcome) {
	h.spent += shrink.Cost(1, o.Steps+len(o.Acts), !o.SkipValidation)
	if o.WrongResponse() != nil {
		openCalls := o.Stats.Calls - o.Answered
		h.spent += 20 * o.Stats.Calls << openCalls // Porcupine tries each set of open calls
	}
	h.result.Runs++
	h.result.Steps += o.Steps
	showsEffect := o.WrongResponse() != nil || o.Violation() != nil
	if best := h.result.Failure; showsEffect && (best == nil || slices.Compare(harmRank(o), harmRank(best)) < 0) {
		h.result.Failure = o
		h.result.Schedule = o.Run
		h.result.Schedule.KeepGoing = o.WrongResponse() != nil
		h.result.Schedule.SkipLinearizability = false
		h.result.Schedule.SkipValidation = h.origin.SkipValidation
	}
	// After a wrong response, lower the budget: look for a shorter run, but not for long. Mutations
	// shorten a long one faster than shrinking.
	if o.WrongResponse() != nil && o.Steps <= shortRun {
		h.options.Budget = min(h.options.Budget, h.spent+HarmBudget/64)
	} else if o.WrongResponse() != nil && o.Run.Calls != nil {
		h.options.Budget = min(h.options.Budget, h.spent+HarmBudget/16)
	}
	if h.options.Progress != nil {
		h.options.Progress(shrink.Result{Runs: h.result.Runs, Spent: h.spent, Budget: h.options.Budget})
	}
}

// harmRank orders failures, the most instructive first: a wrong response to the fixed calls of
// Cluster.Calls, which are easy to read, any other wrong response, a broken invariant, and a
// stall.
func harmRank(o *runs.Outcome) []int {
	switch {
	case o.WrongResponse() != nil && o.Run.Calls != nil:
		return []int{0, o.Stats.Calls, o.Steps}
	case o.WrongResponse() != nil:
		return []int{1, o.Stats.Calls, o.Steps}
	case breaksInvariant(o):
		return []int{2, o.Steps}
	}
	return []int{3, len(o.History.Events)}
}
