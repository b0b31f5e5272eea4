package propertysearch

// A search has three stages:
//
//  1. findSuspects samples simulated runs, and the evaluator follows them. A run in which a
//     property seems not to be TRUE is that property's suspect. TLC's much slower replay
//     (replay.go) takes over if the evaluator is unavailable.
//  2. shrink (shrink.go) makes each suspect shorter.
//  3. settle (shrink.go) has TLC replay each suspect, which confirms a violation or shows an error.
//
// The stages share SearchOptions.Limit, which counts the CPU time of this process and of TLC. The
// first stage stops early enough to leave time for each suspect (hasTime), and long suspects may
// add half the limit (shrinkingTime). Each stage does a minimum of work, so a tiny limit is
// exceeded.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/internal/evaluator"
	"multipaxos/checker/predicate"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/sampler"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/internal/system/usage"
	"multipaxos/internal/text/progress"
)

// SearchOptions say what to search for, and for how long.
type SearchOptions struct {
	TLC   tracetlc.Options
	Limit time.Duration // the CPU time for searching, shrinking and confirming; shrinking may add half
	Seed  uint64
}

// A Report is the result of a search.
type Report struct {
	Runs, Events int
	Findings     []*Finding // one for each property, in their order
	Failure      *Finding   // a run that fails a built-in check, which ends the search
	ReplayOnly   bool       // only the beginning of each run was checked
}

// A Finding is the verdict on a property in all runs.
type Finding struct {
	property.Result
	SavedRun      // the run with the violation; it ends with the violation
	Abandoned int // the number of runs at whose end the property was too slow

	suspect *runs.Outcome // the run in which the evaluator found the property not to be TRUE at Seq
	failed  bool          // the property has no value there
	shrunk  *runs.Run     // a smaller suspect, or nil
	settled bool          // the suspect has become a violation or an error
}

// A search is the state of a call of Search.
type search struct {
	SearchOptions
	Report

	random     *rand.Rand
	evaluator  *evaluator.Evaluator // nil while it is not running
	spent      func() time.Duration // the CPU time so far
	replayCost time.Duration        // what a confirmation will cost
}

// Search looks for simulated runs that violate the properties, until the time is up or every
// property has a finding. If ctx ends first, Search still confirms the violations that it has
// found.
func Search(ctx context.Context, o SearchOptions) (Report, error) {
	bar := progress.New("CPU seconds of runs and TLC", int(o.Limit.Seconds()))
	defer bar.End()
	s := &search{SearchOptions: o, random: rand.New(rand.NewPCG(o.Seed, 0))}
	s.spent = s.cpuTimer(bar)
	defer s.closeEvaluator()
	for _, p := range o.TLC.Added.Properties {
		s.Findings = append(s.Findings, &Finding{Name: p.Name})
	}

	err := s.findSuspects(ctx)
	if err == nil && s.Failure == nil {
		err = s.settleSuspects(ctx)
	}
	if ctx.Err() != nil && s.Failure == nil {
		err = s.settleAfterInterrupt(context.WithoutCancel(ctx))
	}
	return s.Report, err
}

// findSuspects is the first stage. It ends early if a run fails a built-in check.
func (s *search) findSuspects(ctx context.Context) error {
	err := s.startEvaluator(ctx)
	if err != nil && !errors.Is(err, errUnavailable) {
		return err
	}
	whyUnavailable := err

	// The first replay reports mistakes in the modules, and shows what a confirmation will cost.
	if err := s.replay(ctx, firstBatch); err != nil || s.Failure != nil {
		return err
	}
	if isEdited(s.TLC.Dir) {
		fmt.Fprintln(os.Stderr, "the specification has been edited, so TLC first replays runs for half of the time")
		if err := s.replayBatches(ctx, s.Limit/2); err != nil || s.Failure != nil {
			return err
		}
	}
	if whyUnavailable == nil {
		err := s.evaluateRuns(ctx)
		if !errors.Is(err, errUnavailable) {
			return err
		}
		whyUnavailable = err
	}
	fmt.Fprintf(os.Stderr, "the search is much slower, and shrinks no run, because %v\n", whyUnavailable)
	s.closeEvaluator()
	s.ReplayOnly = true
	return s.replayBatches(ctx, s.Limit)
}

func (s *search) startEvaluator(ctx context.Context) error {
	header := (&sim.Options{Nodes: 1}).Header(0, "", nil) // Only its version matters.
	verdict, err := headerVerdict(ctx, tracetlc.Events(simulatedRun, header, nil), s.TLC)
	if err != nil {
		return err
	}
	s.evaluator, err = newEvaluator(ctx, s.TLC, verdict)
	return err
}

func (s *search) closeEvaluator() {
	if s.evaluator != nil {
		s.evaluator.Close()
		s.evaluator = nil
	}
}

// settleAfterInterrupt gives the remaining suspects their verdicts, without shrinking them further.
func (s *search) settleAfterInterrupt(ctx context.Context) error {
	var names []string
	for _, f := range s.suspects() {
		names = append(names, f.Name)
	}
	if names == nil {
		return nil
	}
	announceConfirmation(strings.Join(names, ", "))
	s.closeEvaluator() // Its process has ended with the search's context.
	if err := s.startEvaluator(ctx); err != nil && !errors.Is(err, errUnavailable) {
		return err
	}
	for _, f := range s.suspects() {
		if err := s.settle(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// cpuTimer returns a function that measures the CPU time of this process and of TLC since the call.
func (s *search) cpuTimer(bar *progress.Bar) func() time.Duration {
	began, before := time.Now(), usage.Self().CPU+usage.Children().CPU
	return func() time.Duration {
		spent := usage.Self().CPU + usage.Children().CPU - before
		if usage.Children().CPU == 0 { // Windows does not report it.
			spent = time.Since(began)
		} else if s.evaluator != nil {
			spent += s.evaluator.CPU // A child counts only after its end.
		}
		bar.Set(int(min(spent, s.Limit).Seconds()))
		return spent
	}
}

// suspects returns the findings whose suspects are not yet settled.
func (s *search) suspects() (list []*Finding) {
	for _, f := range s.Findings {
		if f.suspect != nil && !f.settled {
			list = append(list, f)
		}
	}
	return list
}

const (
	// leastEvents is the number of events that a search evaluates whatever its limit, unless a
	// property is so slow that it has been abandoned.
	leastEvents = 10_000

	// eventsForEarlierViolations are searched after the last property has failed.
	eventsForEarlierViolations = 100_000

	// The properties share one evaluator.Span.Allowance, but each gets a minimum.
	sharedAllowance, minAllowance = 3000, 400

	// costPerEvent is the cost of evaluations that takes as long as simulating one event.
	costPerEvent = 500
)

// hasTime reports whether another run leaves time to shrink and to confirm each suspect.
func (s *search) hasTime() bool {
	const suspectsPerLimit = 60 // The limit is enough to shrink so many short runs.
	reserved := time.Duration(len(s.suspects())) * (s.replayCost + max(leastShrinking, s.Limit/suspectsPerLimit))
	hasAbandoned := slices.ContainsFunc(s.Findings, func(f *Finding) bool { return f.Abandoned > 0 })
	return s.spent() <= s.Limit-reserved || s.Events < leastEvents && !hasAbandoned
}

// evaluateRuns finds suspects with the evaluator.
func (s *search) evaluateRuns(ctx context.Context) error {
	work := make([]int, len(sampler.Samplers)) // Each sampler gets the same share, in events.
	maxEvents := math.MaxInt                   // until every property has failed
	for s.Events < maxEvents && s.hasTime() {
		next := slices.Index(work, slices.Min(work))
		outcome, states, err := s.sample(sampler.Samplers[next])
		if outcome == nil {
			return err
		}
		results, err := s.evaluator.Evaluate(states, s.spans(states.Events))
		if err != nil {
			return cmp.Or(ctx.Err(), unavailable(err))
		}
		events := int(states.Events)
		s.Runs++
		s.Events += events
		work[next] += events
		for _, f := range s.Findings {
			f.add(results[f.Name], outcome, events)
			work[next] += results[f.Name].Cost / costPerEvent
		}
		if !slices.ContainsFunc(s.Findings, (*Finding).isOpen) {
			maxEvents = min(maxEvents, s.Events+eventsForEarlierViolations)
		}
	}
	return nil
}

// spans selects the events of a run at which each property is still of interest.
func (s *search) spans(events uint64) map[string]evaluator.Span {
	allowance := max(minAllowance, sharedAllowance/len(s.Findings))
	spans := map[string]evaluator.Span{}
	for _, f := range s.Findings {
		span := evaluator.Span{From: 1, To: events, Allowance: allowance, MaxCost: maxCost}
		if f.Seq != 0 {
			span.To = f.Seq - 1 // Only an earlier violation matters now.
		}
		if f.Error == "" && !f.failed {
			spans[f.Name] = span
		}
	}
	return spans
}

// isOpen reports whether the property has held so far.
func (f *Finding) isOpen() bool { return f.Seq == 0 && f.Error == "" }

// add adds the evaluator's result for one run.
func (f *Finding) add(r evaluator.Result, run *runs.Outcome, events int) {
	f.Events += events - r.Skipped
	f.Skipped += r.Skipped
	if r.Abandoned {
		f.Abandoned++
	}
	if r.Seq != 0 && (!r.Failed || f.Seq == 0) { // An error does not displace a violation.
		f.suspect, f.Seq, f.failed = run, r.Seq, r.Failed
	}
}

// sample returns the next run and its states. It returns nil after an error, or if the run fails a
// built-in check.
func (s *search) sample(draw sampler.Sampler) (*runs.Outcome, *evaluator.Run, error) {
	var states *evaluator.Run
	o, err := draw(s.random, func(h trace.Header) predicate.Watcher {
		states = evaluator.NewRun(h)
		return states
	})
	if err != nil {
		return nil, nil, err
	}
	if o.Failure() == "" {
		return o, states, nil
	}
	s.Failure = &Finding{Name: o.Cause(), Violated: true, Values: []string{o.Failure()}}
	if o.WrongStep() != nil {
		s.Failure.Seq, s.Failure.Action = o.WrongStep().Seq, o.WrongStep().Action
	} else if o.Violation() != nil {
		s.Failure.Seq = o.Violation().Event
	}
	s.Failure.SavedRun, err = recordUpTo(o.Run, 0)
	return nil, nil, err
}
