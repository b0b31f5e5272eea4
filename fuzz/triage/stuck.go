package triage

import (
	"cmp"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/sim"
)

// This file investigates a cluster that is stuck. Such a failure has two forms. Either the cluster
// does not recover after the faults end, or it fails a probe: a test that one call completes in
// time although some faults remain.
//
// A probe makes the better report. It shrinks quickly, and names a call that a client waits for in
// vain. So a failed recovery is replaced by a failed probe, if a few walks, which are long random
// runs, find one.

// needsProbe reports whether the failure is a run from acts that does not recover, and that a probe
// would show better. A run without an open call does not show what a client suffers. A long run,
// which is no good start, hardly shrinks, because each attempt waits for the whole recovery.
func (f Failure) needsProbe() bool {
	if f.Outcome.IsRandom() || runs.CheckOf(f.Outcome.Cause()) != "Liveness" {
		return false
	}
	hasOpenCall := f.Outcome.Stuck != nil && f.Outcome.Stuck.Client != 0
	return !hasOpenCall || !f.isGoodStart()
}

// findStuckProbe looks for a failing probe, to report in place of the failure. The result is nil if
// none is needed, or if a few walks find none.
func (f Failure) findStuckProbe() *runs.Outcome {
	const walks = 8
	if !f.needsProbe() {
		return nil
	}
	found := f.Outcome.Run
	unchecked := func(run runs.Run) runs.Run {
		run.SkipValidation = true
		run.SkipLinearizability = true
		run.DroppedRules = f.Outcome.DroppedRules
		return run
	}
	for seed := range uint64(walks) {
		walk := episode.Walk{Seed: seed, Machine: found.Machine, Roles: found.Roles, Watchdog: found.Watchdog,
			Probes: episode.LastingFaults, Adapt: unchecked}
		if o, err := walk.AsRun().Do(nil); err == nil && runs.CheckOf(o.Property()) == sim.Progress {
			o.SkipValidation = found.SkipValidation
			o.SkipLinearizability = false
			return o
		}
	}
	return nil
}

// investigateProbe shrinks a run whose probe fails. A stuck call already shows what clients
// suffer, so the usual search for such harm is left out, and its budget goes to shrinking too.
func (f Failure) investigateProbe(run runs.Run, property string) (*savedrun.File, error) {
	budget := min(shrink.Budget, cmp.Or(f.ShrinkBudget, shrink.Budget)+cmp.Or(f.HarmBudget, search.HarmBudget))
	small, err := withProgress(f, "shrinking", budget, func(o shrink.Options) (shrink.Result, error) {
		o.Property = property
		return shrink.Run(run, o)
	})
	if err != nil {
		return nil, err
	}
	file, err := f.record(small)
	if err != nil {
		return nil, err
	}
	if property == sim.CallsKeepBound { // the call was too slow; wait longer to see if it ever ends
		patient := small.Run
		patient.HarmOnly = true // the time limit is only a rule
		patient.SkipValidation = true
		o, err := patient.Do(nil)
		if err != nil {
			return nil, err
		}
		file.Eventual = o.Property()
	}
	return file, nil
}
