// Package soak runs the protocol simulator on many seeds, and reports the first failure.
//
// Each seed gives several runs: its simulation, the same simulation with each of
// [runs.NewFaultClasses], a walk ([episode.Walk]), which never lets the cluster settle, and a split
// plan ([plan.NewSplit]), in which both sides of a partition go on working.
package soak

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/schedules"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/plan"
	"multipaxos/impl/sim/probe"
	"multipaxos/internal/text/digits"
	"multipaxos/internal/text/progress"
)

// A Series is a range of seeds, and what to do with their runs.
type Series struct {
	First          uint64
	Seeds, Workers int
	Machine        string // of all clusters; "" lets the seed decide
	Count          bool   // count the failures, instead of stopping at the first
	Bug            string // the mutant that this program was built with, if any
	TLCRuns        int    // the number of runs that TLC gets, unless one fails
	TLC            func([]tracetlc.Source) error
}

func (o Series) simulation(seed uint64) runs.Run {
	s := runs.SoakSimulation(seed)
	s.Machine = cmp.Or(o.Machine, s.Machine)
	return s
}

// Run runs the seeds, and prints the result.
func (o Series) Run(ctx context.Context) error {
	if err := runs.VerifyNewFaults(); err != nil {
		return err
	}
	var extra extraRuns
	bar := progress.New("seeds", o.Seeds)
	start := time.Now()
	result, err := runs.Soak(ctx, runs.SoakOptions{
		Simulation: o.simulation, First: o.First, Last: o.First + uint64(o.Seeds) - 1, Workers: o.Workers,
		KeepGoing: o.Count, Progress: func(r runs.SoakResult) { bar.Set(r.Runs) }, Extra: extra.run,
	})
	bar.End()
	if err != nil {
		return err
	}
	if o.Count {
		return printCount(result)
	}
	console.Print(result.Summary(time.Since(start)))
	console.Println("progress:", extra.probes)
	console.Println(extra.summary())
	if n := extra.withNewFaults.Load(); n > 0 {
		console.Printf("also %s runs with new faults: %s\n",
			digits.Thousands(int(n)), strings.Join(runs.NewFaultClasses, ", "))
	}

	walkFailed := result.Failure != nil && !result.Failure.IsRandom() // TLC checks only simulations
	if o.TLCRuns > 0 && ctx.Err() == nil && !walkFailed {
		if err := o.verifyWithTLC(result.Failure); err != nil && result.Failure == nil {
			return err
		}
	}
	switch {
	case result.Failure != nil:
		return schedules.ReportSeed(ctx, result.FailedSeed, result.Failure, o.Bug)
	case ctx.Err() != nil:
		return fmt.Errorf("soak: interrupted after %d of %d seeds", result.Runs, o.Seeds)
	}
	console.Printf("all %d seeds passed\n", result.Runs)
	return nil
}

// tlcOperations is the number of operations in the runs that TLC checks: a few thousand events.
const tlcOperations = 100

// verifyWithTLC has TLC and the validator check the failed run. If there is none, they check
// shortened runs of the first few seeds.
func (o Series) verifyWithTLC(failure *runs.Outcome) (err error) {
	dir, err := os.MkdirTemp("", "soak-")
	if err != nil {
		return err
	}
	defer func() {
		if !errors.Is(err, console.ErrViolated) { // the report of a violation refers to its trace
			_ = os.RemoveAll(dir)
		}
	}()
	var simulations []runs.Run
	for i := range uint64(o.TLCRuns) {
		s := o.simulation(o.First + i)
		s.Operations = tlcOperations
		simulations = append(simulations, s)
	}
	if failure != nil {
		simulations = []runs.Run{failure.Run}
	}
	var sources []tracetlc.Source
	for _, s := range simulations {
		source, err := recordTrace(s, filepath.Join(dir, fmt.Sprintf("seed-%d.ndjson", s.Seed)))
		if err != nil {
			return err
		}
		sources = append(sources, source)
	}
	return o.TLC(sources)
}

// recordTrace runs a simulation, writes its trace to path, and returns it as a source for TLC.
func recordTrace(s runs.Run, path string) (tracetlc.Source, error) {
	file, err := os.Create(path)
	if err != nil {
		return tracetlc.Source{}, err
	}
	_, err = s.Do(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return tracetlc.Source{}, err
	}
	return tracetlc.File(path)
}

// extraRuns makes and counts the runs that follow the simulation of each seed.
type extraRuns struct {
	walks, steps, splits, withNewFaults atomic.Int64

	mu     sync.Mutex
	probes probe.Tally
}

// withProbes makes a walk check progress, for about as long as it takes itself.
func withProbes(s runs.Run) runs.Run {
	s.ProbeEvery = 200
	return s
}

// run repeats the simulation with each new class of faults. It then runs a walk and a split plan,
// with the same seed and state machine. It returns the first run that fails, or else the last.
func (e *extraRuns) run(s runs.Run) (*runs.Outcome, error) {
	for _, class := range runs.NewFaultClasses {
		e.withNewFaults.Add(1)
		if o, err := runs.WithNewFault(s, class).Do(nil); err != nil || o.Failure() != "" {
			return o, err
		}
	}
	o, err := episode.Walk{Seed: s.Seed, Machine: s.Machine, Watchdog: s.Watchdog, Adapt: withProbes}.AsRun().Do(nil)
	if err != nil {
		return nil, err
	}
	e.walks.Add(1)
	e.steps.Add(int64(o.Steps))
	e.mu.Lock()
	e.probes.Add(o.Probes)
	e.mu.Unlock()

	if o.Failure() == "" {
		r, err := splitPlan(s).Run()
		if err != nil {
			return nil, err
		}
		e.splits.Add(1)
		o = r.Outcome
	}
	o.RepeatCommand = fmt.Sprintf("%s soak --machine %s --first %d --seeds 1", console.FromSource, s.Machine, s.Seed)
	return o, nil
}

func splitPlan(s runs.Run) plan.Plan {
	const partitions = 6
	p := plan.NewSplit(s.Seed, partitions)
	p.Cluster.Watchdog = s.Watchdog
	if c := &p.Cluster; c.Machine != s.Machine {
		c.Machine, c.Calls, c.Seed = s.Machine, nil, runs.ShortSeed(s.Seed)
	}
	return p
}

func (e *extraRuns) summary() string {
	return fmt.Sprintf("also %s walks, with %s steps, and %s split plans",
		digits.Thousands(int(e.walks.Load())), digits.Thousands(int(e.steps.Load())),
		digits.Thousands(int(e.splits.Load())))
}

// printCount prints the output of 'soak --count'.
func printCount(r runs.SoakResult) error {
	count := struct {
		Runs     int            `json:"runs"`
		Failures map[string]int `json:"failures"` // by property
		First    uint64         `json:"first"`    // the lowest seed that failed, or 0
		Detail   string         `json:"detail"`   // the failure of that seed
	}{Runs: r.Runs, Failures: r.Failures}
	if r.Failure != nil {
		count.First, count.Detail = r.Failure.Seed, r.Failure.Failure()
	}
	err := json.NewEncoder(console.Stdout).Encode(count)
	if err == nil && r.Failure != nil {
		err = console.ErrViolated
	}
	return err
}
