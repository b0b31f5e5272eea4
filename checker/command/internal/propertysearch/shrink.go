package propertysearch

// This file turns a suspect into a short run with a confirmed and explained violation.

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"multipaxos/checker/internal/evaluator"
	"multipaxos/checker/predicate"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/trace"
)

func (s *search) settleSuspects(ctx context.Context) error {
	for left := s.suspects(); len(left) > 0; left = left[1:] {
		if s.evaluator != nil && !left[0].failed {
			s.shrink(ctx, left[0], s.shrinkingTime(left))
		}
		if err := s.settle(ctx, left[0]); err != nil {
			return err
		}
	}
	return nil
}

const (
	// Shrinking a run gets between these times, whatever the limit.
	leastShrinking, mostShrinking = time.Second / 2, shrink.Budget * time.Microsecond

	// shrinkingPerEvent is the time that a run needs for each event before its violation.
	shrinkingPerEvent = 40 * time.Millisecond

	// longRunsPerLimit is the number of long runs whose needs may add up to the limit.
	longRunsPerLimit = 8
)

// shrinkingTime returns the CPU time for the first of the suspects that are left. Each suspect gets
// an equal share of the rest of the limit. A long run needs more, and takes it from an overtime of
// half the limit.
func (s *search) shrinkingTime(left []*Finding) time.Duration {
	need := func(f *Finding) time.Duration {
		return max(leastShrinking, min(time.Duration(f.Seq)*shrinkingPerEvent, s.Limit/longRunsPerLimit))
	}
	var allNeeds time.Duration
	for _, f := range left {
		allNeeds += need(f)
	}
	count := time.Duration(len(left))
	rest := s.Limit - s.spent() - count*s.replayCost
	affordable := min(1, float64(rest+s.Limit/2)/float64(allNeeds))
	granted := time.Duration(affordable * float64(need(left[0])))
	return min(max(rest/count, granted, leastShrinking), mostShrinking)
}

// settle gives f its verdict. It prefers the shrunk run.
func (s *search) settle(ctx context.Context, f *Finding) error {
	if s.evaluator == nil {
		return f.settleWithoutEvaluator()
	}
	candidates := []runs.Run{f.suspect.Run}
	if f.shrunk != nil {
		candidates = []runs.Run{*f.shrunk, candidates[0]}
	}
	span := evaluator.Span{From: 1, To: f.Seq, Allowance: besideReplay, MaxCost: maxCost}
	for i, candidate := range candidates {
		source, err := sourceOf(candidate, f.Seq)
		if err != nil {
			return err
		}
		states, err := readStates(source)
		if err != nil {
			return err
		}
		results, err := s.evaluator.First(states, map[string]evaluator.Span{f.Name: span})
		if err != nil {
			return err
		}
		found := results[f.Name]
		if (found.Seq == 0 || found.Failed) && i+1 < len(candidates) {
			continue // The shrinker has skipped events of a slow property, or the run has not become shorter.
		}
		r, err := confirm(ctx, source, s.TLC, f.Name, cmp.Or(found.Seq, f.Seq))
		if err != nil {
			return err
		}
		f.Result, f.settled = explain(s.evaluator, states, r), true
		if r.Violated {
			f.SavedRun, err = recordUpTo(candidate, r.Seq)
		}
		return err
	}
	return nil
}

func (f *Finding) settleWithoutEvaluator() (err error) {
	f.settled = true
	if f.Violated {
		f.SavedRun, err = recordUpTo(f.suspect.Run, f.Seq)
	} else if f.Error == "" {
		f.Error = fmt.Sprintf("event %d: TLC's evaluator stopped before the replay confirmed a violation", f.Seq)
	}
	return err
}

// A judge lets a run fail if a property is false. An error in the property is another finding.
type judge struct {
	*evaluator.Run
	evaluator *evaluator.Evaluator
	name      string
}

func (j judge) End(events uint64) (string, uint64) {
	j.Run.End(events)
	span := evaluator.Span{From: 1, To: j.Events, Allowance: alone, MaxCost: maxCost}
	results, _ := j.evaluator.Evaluate(j.Run, map[string]evaluator.Span{j.name: span})
	if r := results[j.name]; !r.Failed {
		return j.name, r.Seq
	}
	return "", 0
}

// shrink sets f.shrunk, unless the suspect does not fail again. It takes the given CPU time at
// most.
func (s *search) shrink(ctx context.Context, f *Finding, share time.Duration) {
	start := s.spent()
	o := shrink.Options{Property: runs.Refinement, Budget: int(share.Microseconds())}
	o.Clock = func() int {
		if ctx.Err() != nil {
			return o.Budget
		}
		return int((s.spent() - start).Microseconds())
	}

	// A slow property is sure to be evaluated only at the last event, so the first run ends at the
	// violation. On the way to a shorter run, a candidate may be longer.
	const spareEvents = 20
	last := f.Seq
	watcher := func(h trace.Header) predicate.Watcher {
		j := judge{evaluator.NewRun(h), s.evaluator, f.Name}
		j.Last = last
		last = 2*f.Seq + spareEvents
		return j
	}
	if result, err := shrink.Run(withWatcher(f.suspect.Run, watcher, 0), o); err == nil {
		f.shrunk = &result.Run
	}
}
