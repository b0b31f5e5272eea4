package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/internal/testutil/testenv"
)

// This file reads the output of the scripts of make check that run Go tests. Plain go test passes
// in silence if it skips a test or selects none. So those scripts use go test -json, and this file
// counts what really ran. Each test has a level (commit, CI or release; see package testenv). A
// test of a later level than the current one is deferred, which is no reason for a warning.

// slowTest is the duration, in seconds, from which a test is named in the output.
const slowTest = 10

// A testLog condenses the events of go test -json. It prints what plain go test would, and also
// records skipped tests, which plain go test hides.
type testLog struct {
	command     func(testID) string // returns a command that repeats a test
	note, alert func(string)        // print a line about a success, and about a failure
	onFailure   func(pkg string)    // is called for each test or package that fails

	passed                  int      // top-level tests
	deferred                int      // tests of a later level
	failed, skipped         []string // lines for the summary
	empty                   []string // packages in which -run matched nothing
	endedPackages, packages int      // packages is the total, or 0 unless the script has announced it

	output  map[testID][]string // the output of running tests and packages
	hasTest map[string]bool     // by package; false if all its selected tests are of a later level
}

type testID struct{ Package, Test string }

// add handles one line, and reports whether it was an event.
func (l *testLog) add(line string) bool {
	var e struct {
		testID
		Action, Output string
		Elapsed        float64
		Packages       int
	}
	if json.Unmarshal([]byte(line), &e) != nil || e.Action == "" {
		return false
	}
	if e.Action == "fail" {
		l.onFailure(e.Package)
	}
	switch {
	case e.Action == "plan": // not from go test: the script announces its number of packages
		l.packages = e.Packages
	case e.Action == "build-output":
		l.alert(e.Output)
	case e.Action == "output":
		l.addOutput(e.testID, e.Output)
	case e.Action != "pass" && e.Action != "fail" && e.Action != "skip": // Nothing has ended.
	case e.Test == "":
		l.endPackage(e.Package, e.Action)
	default:
		l.endTest(e.testID, e.Action, e.Elapsed)
	}
	return true
}

func (l *testLog) addOutput(id testID, output string) {
	if output == "testing: warning: no tests to run\n" {
		l.empty = append(l.empty, id.Package)
	}
	if strings.HasPrefix(output, "=== ") || output == "PASS\n" || strings.HasSuffix(output, "[no test files]\n") {
		return
	}
	if l.output == nil {
		l.output = map[testID][]string{}
	}
	l.output[id] = append(l.output[id], output)
}

func (l *testLog) endTest(id testID, action string, seconds float64) {
	if l.hasTest == nil {
		l.hasTest = map[string]bool{}
	}
	isDeferred := action == "skip" && strings.HasPrefix(skipReason(l.output[id]), testenv.LeftToLevel)
	l.hasTest[id.Package] = l.hasTest[id.Package] || !isDeferred

	topLevel := !strings.Contains(id.Test, "/")
	switch action {
	case "pass":
		if topLevel {
			l.passed++
		}
		if topLevel && seconds >= slowTest {
			l.note(fmt.Sprintf("%s %s took %.0f s", id.Package, id.Test, seconds))
		}
	case "fail":
		l.flush(id, l.alert)
		if topLevel {
			l.failed = append(l.failed, "FAIL "+l.command(id))
			l.alert(l.failed[len(l.failed)-1])
		}
	case "skip":
		line := fmt.Sprintf("SKIP %s %s: %s", id.Package, id.Test, skipReason(l.output[id]))
		if isDeferred {
			l.deferred++
			l.note(line)
		} else if !strings.HasPrefix(skipReason(l.output[id]), testenv.Omitted) {
			l.skipped = append(l.skipped, line)
		}
	}
	delete(l.output, id)
}

func (l *testLog) endPackage(pkg, action string) {
	l.endedPackages++
	if action != "fail" {
		l.flush(testID{Package: pkg}, l.note)
		return
	}
	// A panic or timeout ends the package while tests are still running. Its own lines come last.
	byName := func(a, b testID) int { return strings.Compare(a.Test, b.Test) }
	for _, id := range slices.SortedFunc(maps.Keys(l.output), byName) {
		if id.Package == pkg && id.Test != "" {
			l.flush(id, l.alert)
		}
	}
	l.flush(testID{Package: pkg}, l.alert)
}

func (l *testLog) flush(id testID, emit func(string)) {
	for _, line := range l.output[id] {
		emit(line)
	}
	delete(l.output, id)
}

// progress says how far the tests have come.
func (l *testLog) progress() string {
	if l.packages == 0 {
		return fmt.Sprintf("(%d passed)", l.passed)
	}
	return fmt.Sprintf("(%d of %d packages left)", l.packages-l.endedPackages, l.packages)
}

// checkRan returns an error if a successful go test checked nothing, as happens after a test that
// -run selects is renamed, or moves to a later level. Only a script that runs a whole level may
// leave all tests of a package to a later level.
func (l *testLog) checkRan(wholeLevel bool) error {
	for _, pkg := range slices.Sorted(maps.Keys(l.hasTest)) {
		if !l.hasTest[pkg] && !wholeLevel {
			l.empty = append(l.empty, pkg)
		}
	}
	if len(l.empty) > 0 {
		return fmt.Errorf("no test was selected in %s", strings.Join(l.empty, ", "))
	}
	if l.passed == 0 {
		return errors.New("no test ran")
	}
	return nil
}

// lacksTool reports whether a test was skipped for want of a tool.
func (l *testLog) lacksTool() bool {
	return slices.ContainsFunc(l.skipped, func(line string) bool { return strings.Contains(line, testenv.MissingTool) })
}

// skipReason returns the message of t.Skip, which is the last line before "--- SKIP".
func skipReason(output []string) string {
	for _, line := range slices.Backward(output) {
		if _, reason, found := strings.Cut(line, ": "); found && !strings.Contains(line, "--- SKIP") {
			return strings.TrimSpace(reason)
		}
	}
	return "no reason given"
}
