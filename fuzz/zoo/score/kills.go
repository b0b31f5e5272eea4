package score

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"sync"
	"time"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/replay"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/manual"
	"multipaxos/internal/mutant"
)

// This file measures the kill table: for each mutant of package zoo, which checkers find it, and
// after how much CPU time. In mutation testing, a checker that finds a mutant kills it, and a
// mutant that nothing finds survives.
//
// Each mutant gets a program of its own (see build.go), in which the hunts run one after another. A
// hunt is one search for the mutant, by one or a few checkers.

// Kills measures which checkers find which bugs, in what time.
type Kills struct {
	Hunts    []string      // the names of the hunts to run, and Tests for the unit tests
	Limit    time.Duration // CPU time of each hunt
	Workers  int           // number of mutants measured concurrently
	Document string        // if set, a Markdown file for the totals; the table goes to its DataFile
	Walks    string        // directory of schedules for the hunt "replay"; if empty, TLC generates them
	Missed   bool          // measure only the bugs that the saved table lists as not found
	Empty    bool          // run only the hunts whose cell in the saved table is empty

	mutex sync.Mutex // guards table
	table Table
}

// Measure returns the table of the bugs in Markdown, and the IDs of those that no hunt has found.
func (k *Kills) Measure(ctx context.Context, bugs []zoo.Bug) (text string, survivors []string, err error) {
	if k.Workers < 1 {
		return "", nil, fmt.Errorf("zoo: workers must be at least 1, not %d", k.Workers)
	}
	for _, name := range k.Hunts {
		if _, err := Find(name); name != Tests && err != nil {
			return "", nil, err
		}
	}
	if err := k.loadTable(); err != nil {
		return "", nil, err
	}
	if err := k.updateDocument(); err != nil {
		return "", nil, err
	}
	if k.Missed {
		bugs = slices.DeleteFunc(bugs, func(b zoo.Bug) bool { return len(k.table.Killed(b.ID)) > 0 })
	}
	if k.Walks == "" && slices.Contains(k.Hunts, "replay") {
		if k.Walks, err = os.MkdirTemp("", "walks"); err != nil {
			return "", nil, err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(k.Walks)) }()
		if err := recordWalks(ctx, k.Walks); err != nil {
			return "", nil, err
		}
	}
	pending := slices.DeleteFunc(slices.Clone(bugs), func(b zoo.Bug) bool { return len(k.pendingHunts(b.ID)) == 0 })
	measureAll := func(tests *zoo.Together) error {
		return eachMutant(ctx, pending, k.Workers, func(program mutatedProgram) error {
			return k.measure(ctx, program, mutatedProgram{tests, program.bug})
		})
	}
	if slices.Contains(k.Hunts, Tests) && len(pending) > 0 {
		err = withProtocolTests(ctx, measureAll)
	} else {
		err = measureAll(nil)
	}
	if err != nil {
		return "", nil, err
	}
	return k.table.Markdown(idsOf(bugs)), k.table.Survivors(idsOf(bugs)), nil
}

func idsOf(bugs []zoo.Bug) (ids []string) {
	for _, b := range bugs {
		ids = append(ids, b.ID)
	}
	return ids
}

// loadTable starts from the earlier measurements, if there is a document.
func (k *Kills) loadTable() (err error) {
	k.table = Table{}
	if k.Document != "" {
		k.table, err = ReadTable(DataFile(k.Document))
	}
	return err
}

// updateDocument writes the totals to the document, and the table to its data file. The document
// comes first, so that a mistaken path leaves no data file behind.
func (k *Kills) updateDocument() error {
	if k.Document == "" {
		return nil
	}
	ids := idsOf(zoo.Bugs())
	if err := manual.Update(k.Document, Part, k.table.Totals(ids)); err != nil {
		return err
	}
	return k.table.Write(DataFile(k.Document), ids)
}

// pendingHunts returns the hunts to run for a mutant.
func (k *Kills) pendingHunts(bug string) (hunts []string) {
	for _, name := range k.Hunts {
		if !k.Empty || !k.table.Measured(bug, name) {
			hunts = append(hunts, name)
		}
	}
	return hunts
}

// measure runs the hunts in a program that was built with the mutant, and updates the document.
func (k *Kills) measure(ctx context.Context, program, tests mutatedProgram) error {
	k.mutex.Lock()
	hunts := k.pendingHunts(program.bug)
	k.mutex.Unlock()
	var found []Finding
	for _, name := range hunts {
		findings, err := k.hunt(ctx, program, tests, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		found = append(found, findings...)
	}
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.table.Enter(program.bug, hunts, found)
	return k.updateDocument()
}

// hunt runs one hunt in the program. For Tests, it runs the tests of the protocol instead.
func (k *Kills) hunt(ctx context.Context, program, tests mutatedProgram, name string) ([]Finding, error) {
	if name == Tests {
		return runTests(ctx, tests)
	}
	return runForJSON[Finding](ctx, program, "dev", "hunt", name, "--limit", k.Limit.String(), "--walks", k.Walks)
}

// withProtocolTests calls do with the tests of impl/paxos. They must pass without a mutant, or they
// would seem to find every one.
func withProtocolTests(ctx context.Context, do func(*zoo.Together) error) error {
	return withAllMutants(ctx, "./impl/paxos", zoo.BuildTestTogether, func(tests *zoo.Together) error {
		found, err := runTests(ctx, mutatedProgram{tests, mutant.None})
		if err != nil {
			return err
		}
		if len(found) > 0 {
			return errors.New("zoo: the tests fail without a bug: run go test ./impl/paxos")
		}
		return do(tests)
	})
}

var failedTest = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)

// runTests runs the tests of impl/paxos, built with a mutant, and returns a finding if any fails.
func runTests(ctx context.Context, tests mutatedProgram) ([]Finding, error) {
	cmd, err := tests.command(ctx, "-test.v", "-test.timeout", "1m") // a test that hangs must fail
	if err != nil {
		return nil, err
	}
	o, err := mutant.RunTest(ctx, cmd, "impl/paxos", 0)
	if err != nil || o.Passed {
		return nil, err
	}
	text := fmt.Sprintf("%d fail", len(failedTest.FindAll(o.Output, -1)))
	if bytes.Contains(o.Output, []byte("panic: test timed out")) {
		text = "hangs"
	}
	return []Finding{{Checker: Tests, Found: text, Seconds: o.CPU.Seconds()}}, nil
}

// recordWalks has the model checker TLC generate walks, which are random behaviors of the
// specification, for the hunt "replay".
func recordWalks(ctx context.Context, dir string) error {
	for _, w := range []struct {
		model tlc.Entry
		walks tlc.Simulation
	}{
		{replay.Pair, tlc.Simulation{Traces: 10, Depth: 120, Seed: 1}},
		{replay.Everything, tlc.Simulation{Traces: 12, Depth: 100, Seed: 1}},
	} {
		if _, err := replay.Record(ctx, dir, "spec", w.model, w.walks); err != nil {
			return err
		}
	}
	return nil
}
