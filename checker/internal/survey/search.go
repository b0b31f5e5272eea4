package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"multipaxos/checker/host"
	"multipaxos/checker/internal/evaluator"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/trace"
	"multipaxos/internal/failure/episode"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/verify/predicate"
	"multipaxos/internal/verify/property"
)

// A Search looks for simulated runs that violate the properties.
type Search struct {
	TLC   tracetlc.Options
	Limit time.Duration // the CPU time for searching, shrinking and confirming
	Seed  uint64

	// Run sets the other fields.
	Runs, Events int
	Findings     map[string]*Finding // by property
	Failure      *Finding            // a run that fails a built-in check, which ends the search
	ReplayOnly   bool                // only the beginning of each run was checked

	random *rand.Rand
	x      *evaluator.Evaluator
	spent  func() time.Duration
	bar    *progress.Bar
}

// A Finding is the verdict on a property in all runs.
type Finding struct {
	property.Result
	Run   runs.Repro // the run with the violation; it chooses nothing after the violation
	Trace []byte     // the trace of Run, which ends with the violation

	suspect *runs.Outcome // the run in which the evaluator found the property not to be TRUE at Seq
	failed  bool          // the property has no value there
}

// Run searches until the time is up, or every property has a finding.
func (s *Search) Run(ctx context.Context) (err error) {
	s.random, s.spent, s.Findings = rand.New(rand.NewPCG(s.Seed, 0)), s.cpuTimer(), map[string]*Finding{}
	s.bar = progress.New("CPU seconds of runs and TLC", int(s.Limit.Seconds()))
	defer s.bar.End()
	for _, p := range s.TLC.Added.Properties {
		s.Findings[p.Name] = &Finding{Result: property.Result{Name: p.Name}}
	}

	// The first replay reports mistakes in the modules, and shows what a confirmation will cost.
	verdicts, err := s.replayRuns(ctx, shortRuns(0), 1, 200, 100)
	if err != nil || s.Failure != nil {
		return err
	}
	replayCost := s.spent()
	if isEdited(s.TLC.Dir) {
		fmt.Fprintln(os.Stderr, "the specification has been edited, so TLC first replays runs for half of the time")
		if err := s.replayBatches(ctx, s.Limit/2); err != nil || s.Failure != nil {
			return err
		}
	}
	if s.x, err = start(ctx, s.TLC, verdicts[0]); err == nil {
		defer s.x.Close()
		err = s.evaluateRuns(ctx, replayCost)
	}
	if errors.Is(err, errUnavailable) {
		fmt.Fprintf(os.Stderr, "the search is much slower, and shrinks no run, because %v\n", err)
		return s.replayOnly(ctx)
	} else if err != nil || s.Failure != nil {
		return err
	}
	for left := s.suspects(); len(left) > 0 && err == nil; left = left[1:] {
		share := (s.Limit-s.spent())/time.Duration(len(left)) - replayCost
		err = s.settle(ctx, left[0], min(max(share, leastShrinking), shrink.Budget*time.Microsecond))
	}
	return err
}

// builtIn is a model that uses every action and every built-in property, but no added property.
var builtIn = tlc.Entry{Module: "MultiPaxos.tla", Cfg: "MultiPaxos.cfg"}

// releasedDigest is the digest of builtIn in this release. If it is out of date, searches are slower.
const releasedDigest = "74eb7416cd0adabb"

// isEdited reports whether the actions or the built-in properties in dir may differ from those of
// this release. Only the replay evaluates their text. The embedded specification cannot serve for the
// comparison, because each build in a checkout embeds the edits.
func isEdited(dir string) bool {
	digest, err := builtIn.Inputs(dir)
	return err != nil || digest != releasedDigest
}

// cpuTimer returns a function that measures the CPU time of this process and of TLC since the call.
func (s *Search) cpuTimer() func() time.Duration {
	start, before := time.Now(), host.CPU()+host.ChildrenCPU()
	return func() time.Duration {
		spent := host.CPU() + host.ChildrenCPU() - before
		if host.ChildrenCPU() == 0 { // Windows does not report it.
			spent = time.Since(start)
		} else if s.x != nil {
			spent += s.x.CPU // A child counts only after its end.
		}
		s.bar.Set(int(min(spent, s.Limit).Seconds()))
		return spent
	}
}

func (s *Search) suspects() (list []*Finding) {
	for _, p := range s.TLC.Added.Properties {
		if f := s.Findings[p.Name]; f.suspect != nil {
			list = append(list, f)
		}
	}
	return list
}

// leastEvents is the number of events that a search evaluates whatever its limit. After the last
// property has failed, the search spends ten times as many on looking for earlier violations.
const leastEvents = 10_000

// leastShrinking is the time that shrinking a run gets whatever the limit.
const leastShrinking = time.Second / 2

// evaluateRuns finds the suspects. It leaves time to shrink and to confirm each.
func (s *Search) evaluateRuns(ctx context.Context, replayCost time.Duration) error {
	work := make([]int, len(episode.Samplers)) // Each sampler gets the same share, in events.
	for enough := math.MaxInt; s.Events < enough; {
		reserved := time.Duration(len(s.suspects())) * (replayCost + max(leastShrinking, s.Limit/60))
		if s.spent() > s.Limit-reserved && s.Events >= leastEvents {
			break
		}
		var states *evaluator.Run
		sampler := slices.Index(work, slices.Min(work))
		outcome, err := s.sample(episode.Samplers[sampler], func(h trace.Header) predicate.Watcher {
			states = evaluator.NewRun(h)
			return states
		})
		if outcome == nil {
			return err
		}
		spans, open := map[string]evaluator.Span{}, 0
		for name, f := range s.Findings {
			span := evaluator.Span{From: 1, To: states.Events, Allowance: max(400, 3000/len(s.Findings))}
			if f.Seq == 0 && f.Error == "" {
				spans[name], open = span, open+1
			} else if span.To = f.Seq - 1; f.Error == "" && !f.failed {
				spans[name] = span // Only an earlier violation matters now.
			}
		}
		results, err := s.x.Evaluate(states, spans)
		if err != nil {
			return cmp.Or(ctx.Err(), unavailable(err))
		}
		s.Runs, s.Events, work[sampler] = s.Runs+1, s.Events+int(states.Events), work[sampler]+int(states.Events)
		for name, r := range results {
			f := s.Findings[name]
			f.Events, f.Skipped = f.Events+int(states.Events)-r.Skipped, f.Skipped+r.Skipped
			work[sampler] += r.Cost / 500
			if r.Seq != 0 && (!r.Failed || f.Seq == 0) {
				f.suspect, f.Seq, f.failed = outcome, r.Seq, r.Failed
			}
		}
		if open == 0 {
			enough = min(enough, s.Events+10*leastEvents)
		}
	}
	return nil
}

// sample returns the next run. It returns nil after an error, or if the run fails a built-in check.
func (s *Search) sample(sampler episode.Sampler, watcher predicate.NewWatcher) (*runs.Outcome, error) {
	o, err := sampler(s.random, watcher)
	if err != nil || o.Failure() == "" {
		return o, err
	}
	s.Failure = &Finding{Result: property.Result{Name: o.Cause(), Violated: true, Values: []string{o.Failure()}}}
	if o.Refinement != nil {
		s.Failure.Seq, s.Failure.Action = o.Refinement.Seq, o.Refinement.Action
	} else if o.Violation != nil {
		s.Failure.Seq = o.Violation.Event
	}
	_, err = s.Failure.cut(reproOf(o), 0)
	return nil, err
}

// shortRuns returns the sampler for a batch of the replay. One start of TLC handles only one cluster.
func shortRuns(batch int) episode.Sampler {
	return func(random *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
		return episode.SampleShort(episode.SmallClusters[batch%len(episode.SmallClusters)], random, watcher)
	}
}

// replayBatches replays runs until the search has spent the given time, or every property has a
// finding. One batch is a long run, which refutes bounds on slots.
func (s *Search) replayBatches(ctx context.Context, limit time.Duration) (err error) {
	isOpen := func(f *Finding) bool { return !f.Violated && f.Error == "" }
	for batch := 0; err == nil && s.Failure == nil &&
		(batch == 0 || s.spent() < limit && slices.ContainsFunc(slices.Collect(maps.Values(s.Findings)), isOpen)); batch++ {
		if batch == 3 {
			_, err = s.replayRuns(ctx, episode.SampleSoak, 1, 700, 2800)
		} else {
			_, err = s.replayRuns(ctx, shortRuns(batch), 12, 250, 498)
		}
	}
	return err
}

// replayOnly searches without the evaluator.
func (s *Search) replayOnly(ctx context.Context) error {
	s.ReplayOnly = true
	err := s.replayBatches(ctx, s.Limit)
	for _, f := range s.suspects() {
		if f.Violated && err == nil {
			_, err = f.cut(reproOf(f.suspect), f.Seq)
		} else if f.Error == "" {
			f.Error = fmt.Sprintf("event %d: TLC's evaluator stopped before the replay confirmed a violation", f.Seq)
		}
	}
	return err
}

// replayRuns has TLC replay several runs up to the event last. A property that reads the past is
// evaluated only in the first segment of each.
func (s *Search) replayRuns(ctx context.Context, sampler episode.Sampler,
	count, segment, last int) ([]tracetlc.Verdict, error) {
	outcomes, sources, o := make([]*runs.Outcome, count), make([]tracetlc.Source, count), s.TLC
	o.Segment = segment
	for name, f := range s.Findings {
		if f.Error != "" {
			o.Added = o.Added.Without(name)
		}
	}
	for i := range count {
		var err error
		if outcomes[i], err = s.sample(sampler, nil); outcomes[i] == nil {
			return nil, err
		} else if sources[i], err = new(Finding).cut(reproOf(outcomes[i]), uint64(last)); err != nil {
			return nil, err
		}
	}
	verdicts, err := tracetlc.Judge(ctx, sources, o)
	for i, v := range verdicts {
		if v.Conjunct != "" {
			s.Failure = &Finding{Result: property.Result{Name: v.Conjunct, Violated: true, Seq: v.Seq, Action: v.Action}}
			_, err = s.Failure.cut(reproOf(outcomes[i]), v.Seq)
			return nil, err
		}
		s.Runs, s.Events = s.Runs+1, s.Events+v.Events
		for _, r := range v.Added.All() {
			f := s.Findings[r.Name]
			r.Events += f.Events
			if f.Events = r.Events; r.Violated && (!f.Violated || r.Seq < f.Seq) {
				f.Result, f.suspect = r, outcomes[i]
			} else if r.Error != "" && !f.Violated {
				f.Error = r.Error
			}
		}
	}
	return verdicts, err
}
