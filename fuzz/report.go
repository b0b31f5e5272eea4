package fuzz

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"multipaxos/fuzz/runs"
	"multipaxos/internal/failure/triage"
)

// quickBudget limits each stage of Report. Go's fuzzer kills a target after 10 seconds, and
// instrumented code is several times slower than usual.
const quickBudget = 400_000

// Report fails a test because the schedule s had the outcome o. It shrinks the schedule, searches
// briefly for a non-linearizable history, and saves the result in histories/out. The failure
// message names the trace page, the Porcupine page, and the command that reproduces the run.
func Report(t interface {
	Helper()
	Fatalf(format string, args ...any)
}, o *runs.Outcome, s runs.Schedule) {
	t.Helper()
	t.Fatalf("%s", investigate(&s, o, quickBudget, quickBudget))
}

// investigate returns the report on a failing run: that of the schedule, or of the outcome's
// scenario if s is nil. See triage.Failure for the budgets.
func investigate(s *runs.Schedule, o *runs.Outcome, shrinkBudget, harmBudget int) string {
	unsaved := func(err error) string {
		if s == nil {
			return fmt.Sprintf("%s\nnot saved: %v\n%s", o.Failure(), err, o.Command())
		}
		return fmt.Sprintf("%s\nnot saved: %v\n%v", o.Failure(), err, s)
	}
	root, err := moduleRoot()
	if err != nil {
		return unsaved(err)
	}
	failure := triage.Failure{
		Outcome: o, Schedule: s, Origin: "found by a fuzzer", ShrinkBudget: shrinkBudget, HarmBudget: harmBudget,
	}
	file, err := failure.Investigate(context.Background())
	if err != nil {
		return unsaved(err)
	}
	path, err := file.SaveFound(filepath.Join(root, "histories", "out"))
	if err != nil {
		return unsaved(err)
	}
	return triage.Report(file, path, "go run ./checker/cmd/check")
}

// moduleRoot returns the nearest directory with a go.mod, from the working directory upwards.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	for err == nil {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("no go.mod in the working directory or above")
		}
		dir = parent
	}
	return "", err
}
