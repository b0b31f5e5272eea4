package propertysearch

// This file searches with TLC's replay, which is slow, but evaluates the text of the actions.

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"multipaxos/checker/internal/evaluator"
	"multipaxos/checker/predicate"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/sampler"
)

// builtIn is a model that uses every action and every built-in property, but no added property.
var builtIn = tlc.Entry{Module: "MultiPaxos.tla", Cfg: "MultiPaxos.cfg"}

// releasedDigest is the digest of builtIn in this release. If it is out of date, searches are
// slower.
const releasedDigest = "74eb7416cd0adabb"

// isEdited reports whether the actions or the built-in properties in dir may differ from those of
// this release. Only the replay evaluates their text. The embedded specification cannot serve for
// the comparison, because each build in a checkout embeds the edits.
func isEdited(dir string) bool {
	digest, err := builtIn.Inputs(dir)
	return err != nil || digest != releasedDigest
}

// A batch is the work for one start of TLC, which handles only one cluster.
type batch struct {
	sampler sampler.Sampler
	runs    int
	segment int    // A property that reads the past is evaluated only in the first segment of a run.
	last    uint64 // Each run ends after this event.
}

var (
	firstBatch = batch{sampler: shortRuns(0), runs: 1, segment: 200, last: 100}
	longBatch  = batch{sampler: sampler.SampleSoak, runs: 1, segment: 700, last: 2800} // refutes bounds on slots
)

// batchNumber returns the i-th batch of replayBatches.
func batchNumber(i int) batch {
	const placeOfLongBatch = 3
	if i == placeOfLongBatch {
		return longBatch
	}
	return batch{sampler: shortRuns(i), runs: 12, segment: shortReplay, last: 498}
}

// shortRuns returns the sampler of short runs in the i-th small cluster.
func shortRuns(i int) sampler.Sampler {
	return func(random *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
		return sampler.SampleShort(sampler.SmallClusters[i%len(sampler.SmallClusters)], random, watcher)
	}
}

// replayBatches replays batches until the search has spent the given time, or every property has a
// finding. It replays at least one batch.
func (s *search) replayBatches(ctx context.Context, limit time.Duration) error {
	for i := 0; ; i++ {
		if err := s.replay(ctx, batchNumber(i)); err != nil || s.Failure != nil {
			return err
		}
		lacksVerdict := func(f *Finding) bool { return !f.Violated && f.Error == "" }
		if s.spent() >= limit || !slices.ContainsFunc(s.Findings, lacksVerdict) {
			return nil
		}
	}
}

// replay has TLC replay the runs of a batch.
func (s *search) replay(ctx context.Context, b batch) error {
	o := s.TLC
	o.Segment = b.segment
	for _, f := range s.Findings {
		if f.Error != "" {
			o.Added = o.Added.Without(f.Name)
		}
	}
	var outcomes []*runs.Outcome
	var sources []tracetlc.Source
	for range b.runs {
		outcome, states, err := s.sample(b.sampler)
		if outcome == nil {
			return err
		}
		source, err := sourceOf(outcome.Run, b.last)
		if err != nil {
			return err
		}
		outcomes, sources = append(outcomes, outcome), append(sources, source)
		o.Added = s.withoutSlow(o.Added, states, b)
	}

	before := s.spent()
	verdicts, err := tracetlc.Judge(ctx, sources, o)
	if s.replayCost == 0 {
		s.replayCost = s.spent() - before
	}
	for i, v := range verdicts {
		if v.Conjunct != "" {
			result := property.Result{Name: v.Conjunct, Violated: true, Seq: v.Seq, Action: v.Action}
			s.Failure = &Finding{Result: result}
			s.Failure.SavedRun, err = recordUpTo(outcomes[i].Run, v.Seq)
			return err
		}
		s.Runs++
		s.Events += v.Events
		for _, r := range v.Added.All() {
			named := slices.IndexFunc(s.Findings, func(f *Finding) bool { return f.Name == r.Name })
			s.Findings[named].addReplayed(r, outcomes[i])
		}
	}
	return err
}

// withoutSlow leaves to the evaluator those properties that are slow where the replay would
// evaluate them. The replay cannot abandon an evaluation, and would keep the search past its limit.
func (s *search) withoutSlow(added *property.Set, states *evaluator.Run, b batch) *property.Set {
	if s.evaluator == nil {
		return added
	}
	spans := map[string]evaluator.Span{}
	for _, p := range added.Properties {
		span := evaluator.Span{From: 1, To: b.last, Allowance: besideReplay, MaxCost: maxCost}
		if len(p.History()) > 0 { // The replay knows the past only in the first segment.
			span.To = min(b.last, uint64(b.segment))
		}
		spans[p.Name] = span
	}
	// After an error, the replay reports a mistake in a module, and evaluateRuns any other cause.
	results, _ := s.evaluator.Evaluate(states, spans)
	for name, r := range results {
		if r.Skipped > 0 {
			added = added.Without(name)
		}
	}
	return added
}

// addReplayed adds the replay's result for one run.
func (f *Finding) addReplayed(r property.Result, run *runs.Outcome) {
	f.Events += r.Events
	if r.Violated && (!f.Violated || r.Seq < f.Seq) {
		r.Events = f.Events
		f.Result, f.suspect = r, run
	} else if r.Error != "" && !f.Violated {
		f.Error = r.Error
	}
}
