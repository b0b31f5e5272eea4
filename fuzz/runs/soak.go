package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"multipaxos/checker/linear/linearize"
	"multipaxos/impl/sim"
	"multipaxos/internal/text/digits"
)

// A soak looks for rare failures by sheer number: it runs one simulation for each seed of a range,
// on several goroutines, until one fails. Each run is deterministic, so its seed repeats the
// failure.

// SoakOptions selects the runs of a soak.
type SoakOptions struct {
	Simulation  func(seed uint64) Run // the run of each seed, such as SoakSimulation
	First, Last uint64                // range of seeds, inclusive
	Workers     int                   // number of concurrent runs
	KeepGoing   bool                  // continue after a failure
	Progress    func(SoakResult)      // gets the result so far after each run; may be nil

	// Extra, unless it is nil, does a second run for each simulation that passes. If that fails, so
	// does the seed. The result's statistics cover only the simulations.
	Extra func(Run) (*Outcome, error)
}

// soakGC is the GOGC of a soak, whose runs allocate much and keep little. Collecting garbage this
// rarely saves a third of the time, and costs about 100 MB.
const soakGC = 800

// Soak runs the simulations of the seeds until one fails or ctx ends. If a step does not return,
// the error is a *Stalled.
func Soak(ctx context.Context, o SoakOptions) (SoakResult, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer debug.SetGCPercent(debug.SetGCPercent(soakGC))
	seeds := make(chan uint64)
	go func() {
		defer close(seeds)
		for seed := o.First; seed <= o.Last && ctx.Err() == nil; seed++ {
			seeds <- seed
		}
	}()
	var (
		mutex    sync.Mutex // guards total and firstErr
		total    = SoakResult{Failures: map[string]int{}, judged: new(linearize.Count)}
		firstErr error // the first error of any run
		group    sync.WaitGroup
	)
	for range o.Workers {
		group.Go(func() {
			for seed := range seeds {
				simulation := o.Simulation(seed)
				simulation.Watchdog.Hurry = ctx.Done() // then give up soon on an endless step
				outcome, err := simulation.Do(nil)
				last := outcome // the run that decides the seed's verdict
				if err == nil && outcome.passed() && o.Extra != nil {
					last, err = o.Extra(simulation)
				}

				mutex.Lock()
				if err != nil {
					firstErr = cmp.Or(firstErr, err)
					stop()
				} else {
					total.add(outcome)
					if total.addFailure(seed, last) && !o.KeepGoing {
						stop()
					}
				}
				if o.Progress != nil {
					o.Progress(total)
				}
				mutex.Unlock()
			}
		})
	}
	group.Wait()
	if errors.As(firstErr, new(*Stalled)) && total.Failure != nil {
		firstErr = nil // a failed run says more than a step that did not return
	}
	return total, firstErr
}

// A SoakResult sums up the runs of a soak. Its statistics show whether the runs were hard enough
// for a pass to mean something.
type SoakResult struct {
	Runs       int            // the number of simulations
	Total      sim.Stats      // the sums of their statistics; for Healing (recovery time) and Silence, the maximum
	Failure    *Outcome       // the failure with the lowest seed, or nil
	FailedSeed uint64         // the seed that has led to Failure
	Failures   map[string]int // how many seeds broke each property

	healing []time.Duration  // the time that each run took to recover after its faults ended
	waits   Waits            // latencies of all runs
	judged  *linearize.Count // how much of the histories the checker Porcupine has confirmed
}

// Summary describes a soak.
func (r SoakResult) Summary(took time.Duration) string {
	var b strings.Builder
	t, n := r.Total, digits.Thousands
	fmt.Fprintf(&b, "%s runs, %s steps, %s operations called and %s answered (%s quorum reads), ",
		n(r.Runs), n(t.Steps), n(t.Calls), n(t.Answered), n(t.Reads))
	fmt.Fprintf(&b, "%s slots (%s no-ops), %s elections,\n", n(t.Slots), n(t.Noops), n(t.Elections))
	fmt.Fprintf(&b, "%s messages, %s crashes (%s within a step), %s disks lost, %s members removed, ",
		n(t.Sent), n(t.Crashes), n(t.TornSteps), n(t.Wiped), n(t.Removed))
	fmt.Fprintf(&b, "%s partitions, %s snapshots transferred,\n", n(t.Partitions), n(t.Welcomes))
	fmt.Fprintf(&b, "%s long faults, during which the leader changed %s times;\n", n(t.Lasting), n(t.Replaced))
	fmt.Fprintf(&b, "latency (p50, p99, maximum, in s): %v;\n", r.waits)
	fmt.Fprintf(&b, "unavailable for at most %.1f s while a client's node could reach a majority;\n",
		t.Silence.Seconds())
	fmt.Fprintf(&b, "recovery after the faults ended: p50 %.1f s, p99 %.1f s, maximum %.1f s (virtual time);\n",
		r.recoveryPercentile(50), r.recoveryPercentile(99), t.Healing.Seconds())
	fmt.Fprintf(&b, "%.0f s of wall time\n%v\n", took.Seconds(), r.judged)
	return b.String()
}

// recoveryPercentile returns the given percentile of the recovery times, in seconds.
func (r SoakResult) recoveryPercentile(percent int) float64 {
	if len(r.healing) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(r.healing))[(len(r.healing)*percent-1)/100].Seconds()
}

// add adds a run to the statistics.
func (r *SoakResult) add(o *Outcome) {
	r.Runs++
	total, run := &r.Total, o.Stats
	total.Steps += run.Steps
	total.Virtual += run.Virtual
	total.Calls += run.Calls
	total.Answered += run.Answered
	total.Reads += run.Reads
	total.Abandoned += run.Abandoned
	total.Slots += run.Slots
	total.Noops += run.Noops
	total.Elections += run.Elections
	total.Sent += run.Sent
	total.Lost += run.Lost
	total.Cut += run.Cut
	total.Missed += run.Missed
	total.Duplicated += run.Duplicated
	total.Crashes += run.Crashes
	total.TornSteps += run.TornSteps
	total.Wiped += run.Wiped
	total.Returned += run.Returned
	total.Removed += run.Removed
	total.Deferred += run.Deferred
	total.Copied += run.Copied
	total.Partitions += run.Partitions
	total.Welcomes += run.Welcomes
	total.Healing = max(total.Healing, run.Healing)
	r.healing = append(r.healing, run.Healing)
	total.Lasting += run.Lasting
	total.Replaced += run.Replaced
	total.Silence = max(total.Silence, run.Silence)
	if r.waits == nil {
		r.waits = Waits{}
	}
	r.waits.add(o.History)
	if o.Report != nil && o.Report.Passed() {
		r.judged.Add(o.Report.Operations, o.Report.Porcupine().IsConfirmation)
	}
}

// addFailure counts a run of the seed if it failed, and reports whether it did.
func (r *SoakResult) addFailure(seed uint64, o *Outcome) bool {
	if o.passed() {
		return false
	}

	// Hurry is the Done channel of the soak's context, and cuts the time that a step may take.
	// Clear it, because the caller may repeat the run after that context has ended.
	o.Watchdog.Hurry = nil

	r.Failures[o.Cause()]++
	if r.Failure == nil || seed < r.FailedSeed {
		r.Failure = o
		r.FailedSeed = seed
	}
	return true
}
