package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"multipaxos/internal/mutant"
	"multipaxos/internal/mutant/toggle"
	"multipaxos/internal/testutil/testenv"
)

// A test that runs timeoutFactor times as long as it should, and at least for minTimeout, hangs.
const timeoutFactor = 10

var minTimeout = 10 * time.Second

// A runner runs tests against the mutants of a sample.
type runner struct {
	config
	out     io.Writer
	scratch string
	overlay string            // the file that adds the toggles to a build
	suites  map[string]*suite // by package
}

func newRunner(c config, chosen []mutation, out io.Writer) (r *runner, err error) {
	r = &runner{config: c, out: out, suites: map[string]*suite{}}
	if err := os.MkdirAll(c.cache, 0o755); err != nil {
		return nil, err
	}
	if r.scratch, err = os.MkdirTemp("", "mutation-"); err != nil {
		return nil, err
	}
	if r.overlay, err = writeOverlay(c.root, r.scratch, chosen); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

func (r *runner) close() { _ = os.RemoveAll(r.scratch) } // it has only temporary files

// test returns the test that kills a mutant, or "" and the number of tests that it survives.
func (r *runner) test(ctx context.Context, m mutation) (killer string, survived int, err error) {
	packages := m.subject.testedBy
	if r.quick {
		packages = packages[:1]
	}
	for _, pkg := range packages {
		s, err := r.suite(ctx, pkg)
		if err != nil {
			return "", 0, err
		}
		misses := func(t test) bool { return !slices.Contains(t.Reached, m.ID) }
		tests := slices.DeleteFunc(slices.Clone(s.Tests), misses)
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
			o, err := r.runTest(ctx, pkg, t.Name, toggle.Variable+"="+id, timeout)
			if err != nil {
				return "", err
			}
			if o.Passed {
				break
			}
			// The test must pass without the mutant in the same executable, at the machine's
			// present load. Otherwise its failure says nothing.
			control, err := r.runTest(ctx, pkg, t.Name, toggle.Variable+"="+mutant.None, timeoutFactor*timeout)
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

// runTest runs one test, with a NAME=VALUE for package toggle in its environment.
func (r *runner) runTest(ctx context.Context, pkg, test, env string, timeout time.Duration) (mutant.Outcome, error) {
	cmd := exec.Command(r.suites[pkg].binary, r.testFlags(pkg, test)...)
	cmd.Env = append(os.Environ(), env)
	if r.quick { // Without a level, -run would also run a slow test.
		cmd.Env = append(cmd.Env, testenv.LevelVariable+"=commit")
	}
	return mutant.RunTest(ctx, cmd, filepath.Join(r.root, pkg), timeout)
}

func (r *runner) testFlags(pkg, test string) []string {
	flags := []string{"-test.run", "^" + test + "$", "-test.failfast", fmt.Sprint("-test.short=", r.quick)}
	if pkg == simulator {
		flags = append(flags, "-seeds", fmt.Sprint(r.seeds), "-shrink", "0")
	}
	return flags
}
