package score

import (
	"context"
	"embed"
	"errors"
	"io/fs"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim/probe"
)

// This file has the hunt "progress", a search for the mutants, or planted bugs, that stall a
// cluster without breaking safety. It uses probes. A probe takes a state of a run, and demands that
// one call completes in time although some faults remain.

// savedProbes has schedules that fail with the mutant of the same name. Random probes take
// thousands of calls to find some of those.
//
//go:embed probes/[^.]*.txt
var savedProbes embed.FS

// checkProgress runs all saved probes, whatever the limit of CPU time, and then probes random runs
// (episode.Walk).
func checkProgress(ctx context.Context, _ Options, f *findings) error {
	onlyProgress := func(run runs.Run) runs.Run {
		run.SkipValidation = true
		run.SkipLinearizability = true
		run.Watchdog.Hurry = ctx.Done()
		return run
	}
	names, _ := fs.Glob(savedProbes, "probes/*") // the pattern is valid
	for _, name := range names {
		text, err := savedProbes.ReadFile(name)
		if err != nil {
			return err
		}
		run, err := runs.ParseSchedule(name, string(text))
		if err != nil {
			return err
		}
		o, err := onlyProgress(run).Do(nil)
		if err != nil {
			return err
		}
		if o.Failure() != "" {
			f.add("progress", o.Failure()+"; see fuzz/zoo/score/"+name)
			return nil
		}
	}

	for seed := uint64(1); !f.done(ctx); seed++ {
		walk := episode.Walk{Seed: seed, Machine: "kv", Probes: episode.LastingFaults, Adapt: onlyProgress}
		o, err := walk.AsRun().Do(nil)
		if errors.Is(err, probe.ErrDiverged) {
			continue // the mutant makes runs non-deterministic, or its disk differs from its memory
		} else if err != nil {
			return err
		}
		f.add("progress", o.Failure())
	}
	return nil
}
