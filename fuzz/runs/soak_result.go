package runs

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/checker/linear/linearize"
	"multipaxos/impl/sim"
	"multipaxos/internal/text/digits"
)

// A SoakResult sums up the runs of a soak, a long series of simulations with one seed each. Its
// statistics show whether the runs were hard enough for a pass to mean something.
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
	t := r.Total
	return fmt.Sprintf(
		"%s runs, %s steps, %s operations called and %s answered (%s quorum reads), "+
			"%s slots (%s no-ops), %s elections,\n"+
			"%s messages, %s crashes (%s within a step), %s disks lost, %s members removed, "+
			"%s partitions, %s snapshots transferred,\n"+
			"%s long faults, during which the leader changed %s times;\n"+
			"latency (p50, p99, maximum, in s): %v;\n"+
			"unavailable for at most %.1f s while a client's node could reach a majority;\n"+
			"recovery after the faults ended: p50 %.1f s, p99 %.1f s, maximum %.1f s (virtual time);\n"+
			"%.0f s of wall time\n%v\n",
		digits.Thousands(r.Runs), digits.Thousands(t.Steps), digits.Thousands(t.Calls), digits.Thousands(t.Answered),
		digits.Thousands(t.Reads), digits.Thousands(t.Slots), digits.Thousands(t.Noops), digits.Thousands(t.Elections),
		digits.Thousands(t.Sent), digits.Thousands(t.Crashes), digits.Thousands(t.TornSteps), digits.Thousands(t.Wiped),
		digits.Thousands(t.Removed), digits.Thousands(t.Partitions), digits.Thousands(t.Welcomes),
		digits.Thousands(t.Lasting), digits.Thousands(t.Replaced), r.waits, t.Silence.Seconds(),
		r.recoveryPercentile(50), r.recoveryPercentile(99), t.Healing.Seconds(), took.Seconds(), r.judged)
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
