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
	"slices"
	"strings"
	"time"

	"multipaxos/internal/mutation/mutant"
	"multipaxos/internal/system/atomicfile"
)

// A suite has what is known about the tests of one package. It is saved as JSON.
type suite struct {
	path    string
	Blocks  []block           // the blocks of the coverage profile
	Tests   []test            // sorted by duration
	Killers map[string]string // the test that kills each mutant, or "" if none does
}

type test struct {
	Name    string
	Took    time.Duration
	Covered []bool // indexed like suite.Blocks
}

// A block is a sequence of statements, from one line and column to another.
type block struct {
	File       string
	Start, End [2]int
}

// reaches reports whether a test executes the statement at a position.
func (s *suite) reaches(t test, p token.Position) bool {
	at := []int{p.Line, p.Column}
	for i, b := range s.Blocks {
		if t.Covered[i] && strings.HasSuffix(b.File, "/"+p.Filename) &&
			slices.Compare(b.Start[:], at) <= 0 && slices.Compare(at, b.End[:]) < 0 {
			return true
		}
	}
	return false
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
	var covered []string
	for _, s := range r.subjects {
		if slices.Contains(s.testedBy, pkg) {
			covered = append(covered, "./"+s.dir)
		}
	}
	binary := filepath.Join(r.scratch, "cover.test")
	build := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-trimpath", "-ldflags=-s -w", "-covermode=set",
		"-coverpkg", strings.Join(covered, ","), "-o", binary, "./"+pkg)
	build.Dir = r.root
	if output, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("compiling the tests of %s: %w\n%s", pkg, err, output)
	}
	code, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	key := digest(fmt.Sprint(r.testFlags(pkg, ""), string(code)))
	s := &suite{path: filepath.Join(r.cache, filepath.Base(pkg)+"-"+key[:16]+".json"), Killers: map[string]string{}}
	r.suites[pkg] = s
	if saved, err := os.ReadFile(s.path); err == nil {
		return s, json.Unmarshal(saved, s)
	}
	if err := r.measure(ctx, s, pkg, binary); err != nil {
		return nil, err
	}
	return s, s.save()
}

// measure records the duration and the coverage of each test.
func (r *runner) measure(ctx context.Context, s *suite, pkg, binary string) error {
	dir := filepath.Join(r.root, pkg)
	list, err := mutant.RunTest(ctx, exec.Command(binary, "-test.list", "^(Test|Fuzz|Example)"), dir, 0)
	if err != nil || !list.Passed {
		return cmp.Or(err, fmt.Errorf("cannot list the tests of %s:\n%s", pkg, list.Output))
	}
	// TestMutants compiles its own executable, which lacks our mutants. TestLong takes too long.
	names := slices.DeleteFunc(strings.Split(string(list.Output), "\n"), func(line string) bool {
		return !token.IsIdentifier(line) || strings.HasPrefix(line, "TestMutants") || strings.HasPrefix(line, "TestLong")
	})
	fmt.Fprintf(r.out, "measuring the %d tests of %s\n", len(names), pkg)
	profile := filepath.Join(r.scratch, "cover.out")
	for _, name := range names {
		flags := append(r.testFlags(pkg, name), "-test.coverprofile", profile, "-test.timeout", "1h")
		o, err := mutant.RunTest(ctx, exec.Command(binary, flags...), dir, 0)
		if err != nil || !o.Passed {
			return cmp.Or(err, fmt.Errorf("%s %s fails without a mutant:\n%s", pkg, name, o.Output))
		}
		t := test{Name: name, Took: o.Took}
		if s.Blocks, t.Covered, err = readProfile(profile); err != nil {
			return err
		}
		s.Tests = append(s.Tests, t)
	}
	slices.SortStableFunc(s.Tests, func(a, b test) int { return cmp.Compare(a.Took, b.Took) })
	return nil
}

// readProfile reads a coverage profile. Those of one binary all have the same blocks.
func readProfile(path string) (blocks []block, covered []bool, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")[1:]
	slices.Sort(lines)
	for _, line := range lines {
		var b block
		var statements, count int
		file, rest, _ := strings.Cut(line, ":")
		if _, err := fmt.Sscanf(rest, "%d.%d,%d.%d %d %d", &b.Start[0], &b.Start[1], &b.End[0], &b.End[1],
			&statements, &count); err != nil {
			return nil, nil, fmt.Errorf("invalid line %q in a coverage profile: %w", line, err)
		}
		b.File = file
		blocks, covered = append(blocks, b), append(covered, count > 0)
	}
	return blocks, covered, nil
}
