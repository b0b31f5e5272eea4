package runs

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/checker/linear/linearize"
	"multipaxos/impl/sim"
)

// A SoakResult sums up the runs of a soak, a long series of simulations with one seed each. Its
// statistics show whether the runs were hard enough for a pass to mean something.
type SoakResult struct {
	Runs     int            // the number of simulations
	Total    sim.Stats      // the sums of their statistics; for Healing and Silence, the maximum
	Failure  *Outcome       // the failure with the lowest seed, or nil
	Failures map[string]int // how many seeds broke each property

	healing []time.Duration  // recovery time of each run
	waits   Waits            // latencies of all runs
	judged  *linearize.Count // how much of the histories Porcupine has confirmed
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
		Thousands(r.Runs), Thousands(t.Steps), Thousands(t.Calls), Thousands(t.Answered),
		Thousands(t.Reads), Thousands(t.Slots), Thousands(t.Noops), Thousands(t.Elections), Thousands(t.Sent),
		Thousands(t.Crashes), Thousands(t.TornSteps), Thousands(t.Wiped), Thousands(t.Removed), Thousands(t.Partitions),
		Thousands(t.Welcomes), Thousands(t.Lasting), Thousands(t.Replaced), r.waits, t.Silence.Seconds(),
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
	t, s := &r.Total, o.Stats
	t.Steps += s.Steps
	t.Virtual += s.Virtual
	t.Calls += s.Calls
	t.Answered += s.Answered
	t.Reads += s.Reads
	t.Abandoned += s.Abandoned
	t.Slots += s.Slots
	t.Noops += s.Noops
	t.Elections += s.Elections
	t.Sent += s.Sent
	t.Lost += s.Lost
	t.Cut += s.Cut
	t.Missed += s.Missed
	t.Duplicated += s.Duplicated
	t.Crashes += s.Crashes
	t.TornSteps += s.TornSteps
	t.Wiped += s.Wiped
	t.Returned += s.Returned
	t.Removed += s.Removed
	t.Deferred += s.Deferred
	t.Copied += s.Copied
	t.Partitions += s.Partitions
	t.Welcomes += s.Welcomes
	t.Healing = max(t.Healing, s.Healing)
	r.healing = append(r.healing, s.Healing)
	t.Lasting += s.Lasting
	t.Replaced += s.Replaced
	t.Silence = max(t.Silence, s.Silence)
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

	// The run may be repeated after the soak's context has ended.
	o.Watchdog.Hurry = nil
	if o.Schedule != nil {
		o.Schedule.Watchdog.Hurry = nil
		o.Seed = seed // a schedule's own seed has only 16 bits
	}

	r.Failures[o.Cause()]++
	if r.Failure == nil || o.Seed < r.Failure.Seed {
		r.Failure = o
	}
	return true
}
