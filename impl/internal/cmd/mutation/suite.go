package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"multipaxos/internal/mutant"
	"multipaxos/internal/mutant/toggle"
	"multipaxos/internal/system/atomicfile"
)

// A suite has what is known about the tests of one package. It is saved as JSON.
type suite struct {
	path    string
	binary  string            // the tests, with a toggle for each mutant
	Tests   []test            // sorted by CPU time
	Killers map[string]string // the test that kills each mutant, or "" if none does
}

type test struct {
	Name      string
	Took, CPU time.Duration
	Reached   []string // the mutants that would change its run
}

func (s *suite) save() error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(s.path, text, 0o644)
}

// suite returns the suite of a package. Unless that is cached, it runs each test once.
func (r *runner) suite(ctx context.Context, pkg string) (*suite, error) {
	if s := r.suites[pkg]; s != nil {
		return s, nil
	}
	fmt.Fprintf(r.out, "compiling the tests of %s with all mutants\n", pkg)
	binary := filepath.Join(r.scratch, fmt.Sprint(len(r.suites), ".test"))
	build := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", r.overlay,
		"-o", binary, "./"+pkg)
	build.Dir = r.root
	if output, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("compiling the tests of %s: %w\n%s", pkg, err, output)
	}
	code, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	key := digest(fmt.Sprint(r.testFlags(pkg, r.run), string(code)))
	s := &suite{path: filepath.Join(r.cache, filepath.Base(pkg)+"-"+key[:16]+".json"), binary: binary,
		Killers: map[string]string{}}
	r.suites[pkg] = s
	if saved, err := os.ReadFile(s.path); err == nil {
		return s, json.Unmarshal(saved, s)
	}
	if err := r.measure(ctx, s, pkg); err != nil {
		return nil, err
	}
	return s, s.save()
}

var longTest = regexp.MustCompile(`^Test(Mutants|Long|Contracts$)`)

// measure records the duration of each test, and the mutants that it reaches.
func (r *runner) measure(ctx context.Context, s *suite, pkg string) error {
	dir := filepath.Join(r.root, pkg)
	list, err := mutant.RunTest(ctx, exec.Command(s.binary, "-test.list", "^(Test|Fuzz|Example)"), dir, 0)
	if err != nil || !list.Passed {
		return cmp.Or(err, fmt.Errorf("cannot list the tests of %s:\n%s", pkg, list.Output))
	}
	// The long tests take too long, or compile their own executable, which lacks our mutants.
	selected := regexp.MustCompile(r.run)
	names := slices.DeleteFunc(strings.Split(string(list.Output), "\n"), func(line string) bool {
		return !token.IsIdentifier(line) || longTest.MatchString(line) || !selected.MatchString(line)
	})
	fmt.Fprintf(r.out, "measuring the %d tests of %s\n", len(names), pkg)
	log := filepath.Join(r.scratch, "reached")
	for _, name := range names {
		if err := os.WriteFile(log, nil, 0o644); err != nil {
			return err
		}
		o, err := r.runTest(ctx, pkg, name, toggle.LogVariable+"="+log, time.Hour)
		if err != nil || !o.Passed {
			return cmp.Or(err, fmt.Errorf("%s %s fails without a mutant:\n%s", pkg, name, o.Output))
		}
		reached, err := os.ReadFile(log)
		if err != nil {
			return err
		}
		s.Tests = append(s.Tests, test{name, o.Took, o.CPU, strings.Fields(string(reached))})
	}
	slices.SortStableFunc(s.Tests, func(a, b test) int { return cmp.Compare(a.CPU, b.CPU) })
	return nil
}
