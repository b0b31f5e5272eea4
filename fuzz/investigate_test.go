package fuzz

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/triage"
)

// origin completes the title of a saved run.
const origin = "found by a fuzzer"

// quickBudget limits each stage of investigateQuickly. Go kills a fuzz target after 60
// seconds, and instrumented code is several times slower than usual.
const quickBudget = 400_000

// investigateQuickly shrinks a failing schedule, searches briefly for a non-linearizable history,
// and saves the result in histories/out. The report names the trace page, the Porcupine page, and
// the command that reproduces the run. If the state machine breaks a rule by itself, the report
// names that rule instead.
func investigateQuickly(o *runs.Outcome) string {
	unsaved := func(err error) string {
		return fmt.Sprintf("%s\nnot saved: %v\n%v", o.Failure(), err, o.Run)
	}
	dir, err := outDir()
	if err != nil {
		return unsaved(err)
	}
	failure := triage.Failure{Outcome: o, Origin: origin, Goal: triage.WrongOrStuckResponse,
		ShrinkBudget: quickBudget, HarmBudget: quickBudget}
	file, err := failure.Investigate(context.Background())
	if broken, ok := errors.AsType[*triage.MachineError](err); ok {
		return broken.Error() + "\n"
	}
	if err != nil {
		return unsaved(err)
	}
	path, err := file.SaveFound(dir)
	if err != nil {
		return unsaved(err)
	}
	return triage.Report(file, path, triage.WithoutCheck)
}

// outDir returns histories/out in the nearest directory with a go.mod, from the working directory
// upwards.
func outDir() (string, error) {
	dir, err := os.Getwd()
	for err == nil {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, "histories", "out"), nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("no go.mod in the working directory or above")
		}
		dir = parent
	}
	return "", err
}
