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

// slowTest is the duration, in seconds, from which a test is named in the output.
const slowTest = 10

// A testLog condenses the events of go test -json. It prints what plain go test would, and also
// records skipped tests, which plain go test hides.
type testLog struct {
	passed          int      // top-level tests
	failed, skipped []string // lines for the summary
	empty           []string // packages in which -run matched nothing

	output map[testID][]string // the output of running tests
}

type testID struct{ Package, Test string }

// add handles one line, and reports whether it was an event.
func (l *testLog) add(line string, emit func(string)) bool {
	var e struct {
		testID
		Action, Output string
		Elapsed        float64
	}
	if json.Unmarshal([]byte(line), &e) != nil || e.Action == "" {
		return false
	}
	if e.Test == "" {
		l.addPackageEvent(e.Package, e.Action, e.Output, emit)
		return true
	}
	topLevel := !strings.Contains(e.Test, "/")
	switch e.Action {
	case "output":
		if l.output == nil {
			l.output = map[testID][]string{}
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			l.output[e.testID] = append(l.output[e.testID], e.Output)
		}
		return true
	case "pass":
		if topLevel {
			l.passed++
		}
		if topLevel && e.Elapsed >= slowTest {
			emit(fmt.Sprintf("%s %s took %.0f s", e.Package, e.Test, e.Elapsed))
		}
	case "fail":
		l.flush(e.testID, emit)
		if topLevel {
			l.failed = append(l.failed, fmt.Sprintf("FAIL go test -run '^%s$' %s", e.Test, e.Package))
			emit(l.failed[len(l.failed)-1])
		}
	case "skip":
		l.skipped = append(l.skipped, fmt.Sprintf("SKIP %s %s: %s", e.Package, e.Test, skipReason(l.output[e.testID])))
	default:
		return true
	}
	delete(l.output, e.testID)
	return true
}

func (l *testLog) addPackageEvent(pkg, action, output string, emit func(string)) {
	if action == "fail" {
		// A panic or timeout ends the package while tests are still running.
		for _, id := range slices.SortedFunc(maps.Keys(l.output), func(a, b testID) int {
			return strings.Compare(a.Test, b.Test)
		}) {
			if id.Package == pkg {
				l.flush(id, emit)
			}
		}
	}
	if output == "testing: warning: no tests to run\n" {
		l.empty = append(l.empty, pkg)
	}
	if output != "" && output != "PASS\n" && !strings.HasSuffix(output, "[no test files]\n") {
		emit(output)
	}
}

func (l *testLog) flush(id testID, emit func(string)) {
	for _, line := range l.output[id] {
		emit(line)
	}
	delete(l.output, id)
}

// checkRan returns an error if a successful go test checked nothing, as happens after a test that
// -run selects is renamed.
func (l *testLog) checkRan() error {
	empty := slices.DeleteFunc(l.empty, func(pkg string) bool {
		return strings.HasSuffix(pkg, "/checker/api") // The compiler is its only test.
	})
	if len(empty) > 0 {
		return fmt.Errorf("no test was selected in %s", strings.Join(empty, ", "))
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
