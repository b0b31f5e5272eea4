package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"multipaxos/impl/member/fullsim"
	"multipaxos/internal/system/parallel"
	"multipaxos/internal/text/progress"
)

// A scorer scores mutants with the full-node simulator alone.
type scorer struct {
	config
	out io.Writer

	// simulate is toggledSimulator.run.
	simulate func(ctx context.Context, o fullsim.Options, id string, cpu time.Duration) (outcome, error)
}

// A trial is a run of the budget, with its outcome without a mutant.
type trial struct {
	options fullsim.Options
	outcome
}

func (t trial) String() string {
	if i := t.options.Interruption; i.Kind != "" {
		return fmt.Sprintf("seed %d with a %v", t.options.Seed, i)
	}
	return fmt.Sprint("seed ", t.options.Seed)
}

// scoreBySimulator compiles the mutants into the simulator, and scores them.
func scoreBySimulator(ctx context.Context, c config, chosen []mutation, out io.Writer) error {
	scratch, err := os.MkdirTemp("", "mutation-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)

	fmt.Fprintln(out, "compiling the simulator with all mutants")
	toggled, err := buildSimulator(ctx, c, chosen, scratch)
	if err != nil {
		return err
	}
	return scorer{c, out, toggled.run}.score(ctx, chosen)
}

func (s scorer) score(ctx context.Context, chosen []mutation) error {
	trials, err := s.budget(ctx)
	if err != nil {
		return err
	}
	var mostCPU time.Duration
	for _, m := range chosen {
		for _, t := range reaching(trials, m) {
			mostCPU += t.CPU
		}
	}
	fmt.Fprintf(s.out, "if all mutants survive, they take %v of CPU\n", mostCPU.Round(time.Second))
	if s.estimate {
		return nil
	}

	var mu sync.Mutex
	var done, killed, unreached int
	var cpu time.Duration
	err = parallel.For(ctx, s.workers, len(chosen), func(_, i int) error {
		m := chosen[i]
		reached := reaching(trials, m)
		killer, used, err := s.findKiller(ctx, m, reached)
		if err != nil {
			return fmt.Errorf("%s: %w", m.ID, err)
		}

		mu.Lock()
		defer mu.Unlock()
		done++
		cpu += used
		fmt.Fprintf(s.out, "%d/%d %s: ", done, len(chosen), m.ID)
		if killer != "" {
			killed++
			fmt.Fprintf(s.out, "killed by %s\n", killer)
			return nil
		}
		if len(reached) == 0 {
			unreached++
		}
		fmt.Fprintf(s.out, "SURVIVED the %d runs that it changes\n\n%s\nreproduce it with\n"+
			"  go run ./impl/internal/cmd/mutation -simulator -seeds %d -interruptions %d -only %s\n\n",
			len(reached), m.diff(), s.seeds, s.interruptions, m.ID)
		return nil
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "%d of %d mutants were killed (%d%%), in %v of CPU; %d survivors change no run\n",
		killed, len(chosen), 100*killed/len(chosen), cpu.Round(time.Second), unreached)
	return nil
}

// budget makes the runs without a mutant, and returns those that pass. The seeds come before the
// interruptions, so that a score with interruptions reuses the outcomes of one without.
func (s scorer) budget(ctx context.Context) ([]trial, error) {
	var runs []fullsim.Options
	for seed := range uint64(s.seeds) {
		runs = append(runs, fullsim.Random(seed))
	}
	seeds, err := s.measure(ctx, "seeds", runs)
	if err != nil || s.interruptions == 0 {
		return seeds, err
	}

	var all fullsim.Enumeration
	for _, t := range seeds {
		all.Add(t.options, fullsim.Result{Turns: t.Work, Interruptions: t.Interruptions})
	}
	runs = all.Runs()
	interrupted, err := s.measure(ctx, "interruptions", runs[:min(s.interruptions, len(runs))])
	return append(seeds, interrupted...), err
}

// measure makes runs without a mutant, and returns those that pass, the shortest first.
func (s scorer) measure(ctx context.Context, name string, runs []fullsim.Options) ([]trial, error) {
	trials := make([]trial, len(runs))
	bar := progress.New(name, len(runs))
	var mu sync.Mutex
	done := 0
	err := parallel.For(ctx, s.workers, len(runs), func(_, i int) error {
		result, err := s.simulate(ctx, runs[i], "", unmutatedCPU)
		trials[i] = trial{runs[i], result}

		mu.Lock()
		defer mu.Unlock()
		done++
		bar.Set(done)
		return err
	})
	bar.End()
	if err != nil {
		return nil, err
	}

	var passed []trial
	var work int
	var cpu time.Duration
	for _, t := range trials {
		if t.Failure != "" {
			fmt.Fprintf(s.out, "%v is left out: it fails without a mutant (%s)\n", t, t.Failure)
			continue
		}
		passed = append(passed, t)
		work += t.Work
		cpu += t.CPU
	}
	if len(passed) == 0 {
		return nil, fmt.Errorf("none of the %s passes without a mutant", name)
	}
	fmt.Fprintf(s.out, "budget: %d %s, with the work of %d turns (%v of CPU)\n", len(passed), name, work,
		cpu.Round(time.Second))
	slices.SortStableFunc(passed, func(a, b trial) int { return cmp.Compare(a.Work, b.Work) })
	return passed, nil
}

// reaching returns the trials that a mutant changes.
func reaching(trials []trial, m mutation) []trial {
	return slices.DeleteFunc(slices.Clone(trials), func(t trial) bool { return !slices.Contains(t.Reached, m.ID) })
}

// findKiller describes the first trial that fails with a mutant, or returns "".
func (s scorer) findKiller(ctx context.Context, m mutation, trials []trial) (string, time.Duration, error) {
	var cpu time.Duration
	for i, t := range trials {
		result, err := s.simulate(ctx, t.options, m.ID, max(minTimeout, timeoutFactor*t.CPU))
		if err != nil {
			return "", 0, err
		}
		cpu += result.CPU
		if result.Failure != "" {
			return fmt.Sprintf("%s in %v (run %d of %d)", result.Failure, t, i+1, len(trials)), cpu, nil
		}
	}
	return "", cpu, nil
}
