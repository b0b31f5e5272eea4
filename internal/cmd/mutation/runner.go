package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"multipaxos/internal/mutation/mutant"
)

// A test that runs timeoutFactor times as long as it should, and at least for minTimeout, hangs.
const timeoutFactor = 10

var minTimeout = 10 * time.Second

// A runner runs tests against the mutants of a sample.
type runner struct {
	config
	out      io.Writer
	mutants  []mutant.Mutant
	scratch  string
	suites   map[string]*suite         // by package
	binaries map[string]*mutant.Binary // by package
}

func newRunner(c config, chosen []mutation, out io.Writer) (r *runner, err error) {
	r = &runner{config: c, out: out, suites: map[string]*suite{}, binaries: map[string]*mutant.Binary{}}
	for _, m := range chosen {
		r.mutants = append(r.mutants, m.Mutant)
	}
	if err := os.MkdirAll(c.cache, 0o755); err != nil {
		return nil, err
	}
	r.scratch, err = os.MkdirTemp("", "mutation-")
	return r, err
}

func (r *runner) close() { _ = os.RemoveAll(r.scratch) } // it has only temporary files

// test returns the test that kills a mutant, or "" and the number of tests that it survives.
func (r *runner) test(ctx context.Context, m mutation) (killer string, survived int, err error) {
	for _, pkg := range m.subject.testedBy {
		s, err := r.suite(ctx, pkg)
		if err != nil {
			return "", 0, err
		}
		tests := slices.DeleteFunc(slices.Clone(s.Tests), func(t test) bool { return !s.reaches(t, m.anchor) })
		killer, known := s.Killers[m.ID]
		if !known {
			if killer, err = r.findKiller(ctx, pkg, tests, m.ID); err != nil {
				return "", 0, err
			}
			s.Killers[m.ID] = killer
			if err := s.save(); err != nil {
				return "", 0, err
			}
		}
		if killer != "" {
			return pkg + " " + killer, 0, nil
		}
		survived += len(tests)
	}
	return "", survived, nil
}

func (r *runner) findKiller(ctx context.Context, pkg string, tests []test, id string) (string, error) {
	for _, t := range tests {
		for timeout := max(minTimeout, timeoutFactor*t.Took); ; {
			o, err := r.runMutant(ctx, pkg, t.Name, id, timeout)
			if err != nil {
				return "", err
			}
			if o.Passed {
				break
			}
			// The test must pass without the mutant in the same executable, at the machine's
			// present load. Otherwise its failure says nothing.
			control, err := r.runMutant(ctx, pkg, t.Name, mutant.None, timeoutFactor*timeout)
			switch {
			case err != nil:
				return "", err
			case !control.Passed:
				return "", fmt.Errorf("%s %s fails without a mutant:\n%s", pkg, t.Name, control.Output)
			case !o.TimedOut:
				return t.Name, nil
			case timeoutFactor/2*control.Took < timeout:
				return t.Name + " (timeout)", nil
			}
			timeout = timeoutFactor * control.Took
		}
	}
	return "", nil
}

func (r *runner) runMutant(ctx context.Context, pkg, test, id string,
	timeout time.Duration) (mutant.Outcome, error) {
	if r.binaries[pkg] == nil {
		dir, err := os.MkdirTemp(r.scratch, "")
		if err != nil {
			return mutant.Outcome{}, err
		}
		fmt.Fprintf(r.out, "compiling the tests of %s with all mutants\n", pkg)
		target := mutant.Target{Root: r.root, Dir: dir, Package: "./" + pkg, Test: true}
		if r.binaries[pkg], err = target.BuildAll(ctx, r.mutants); err != nil {
			return mutant.Outcome{}, err
		}
	}
	cmd, err := r.binaries[pkg].Command(ctx, id, r.testFlags(pkg, test)...)
	if err != nil {
		return mutant.Outcome{}, err
	}
	return mutant.RunTest(ctx, cmd, filepath.Join(r.root, pkg), timeout)
}

func (r *runner) testFlags(pkg, test string) []string {
	flags := []string{"-test.run", "^" + test + "$", "-test.failfast", "-test.short=false"}
	if pkg == simulator {
		flags = append(flags, "-seeds", fmt.Sprint(r.seeds), "-shrink", "0")
	}
	return flags
}
