package servicetest

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/impl/machinecheck"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/shell"
)

// This file reports a failed test of a user's state machine: the seed, the command that repeats the
// failure, and for a wrong response a page on which Porcupine draws the calls.

// A serverFailure is a failed run of the servers that no broken rule explains.
type serverFailure struct {
	violation error // nil if only Porcupine objects

	// These are nil unless a client got a wrong response.
	history *linear.History
	report  *linear.Report
}

func (f *serverFailure) Error() string {
	var cause any = f.violation
	if f.violation == nil {
		cause = f.report
	}
	return fmt.Sprintf("the simulated servers have failed: %v\n"+
		"Without a cluster, the state machine keeps its rules on the same commands, so suspect the library.", cause)
}

// report describes the failure of a seed, and draws it if a response was wrong.
func (t *tester) report(test string, seed uint64, failure error) string {
	text := fmt.Sprintf("seed %d: %v\n", seed, failure)
	story := linear.Story{Command: fmt.Sprintf("%s=%d %s", seedsVariable, seed, commandToRunTest(test))}
	if t.previous != "" {
		story.Command = fmt.Sprintf("%s=%s %s", previousVariable, shell.Quote(t.previous), story.Command)
	}
	if t.previous != "" && !t.oldRecords {
		story.Command = oldRecordsVariable + "=0 " + story.Command
	}
	story.Failure, story.Cause, _ = strings.Cut(failure.Error(), "\n")

	var page string
	var err error
	if v, ok := errors.AsType[*machinecheck.Violation](failure); ok && v.WrongResponse {
		story.Cause = fmt.Sprintf("These calls ran one after another, without a cluster. The last was %s, and %s",
			v.Describe(v.Steps[len(v.Steps)-1]), v.Detail)
		page, err = t.drawViolation(v, story)
	} else if f, ok := errors.AsType[*serverFailure](failure); ok && f.report != nil {
		page, err = drawPage(f.history, f.report, story)
	}
	if err != nil {
		text += fmt.Sprintf("no Porcupine page: %v\n", err)
	} else if page != "" {
		text += fmt.Sprintf("Porcupine page: %s\n", page)
	}
	return text + "reproduce it with\n  " + story.Command
}

// drawViolation draws the steps of a violation as the history of one client.
func (t *tester) drawViolation(v *machinecheck.Violation, story linear.Story) (path string, err error) {
	want := v.Want
	if v.Rule == machinecheck.RuleModel {
		want = "a response that the Model accepts"
		t.runModel(v.Steps, func(step int, state any) {
			v.Steps[step].State = fmt.Sprint(state)
			if t.model.DescribeState != nil {
				v.Steps[step].State = t.model.DescribeState(state)
			}
		})
	}

	const shownState = 1000 // bytes
	recorder := linear.NewRecorder(linear.Header{Machine: v.Machine})
	var order []linear.Placement
	for _, step := range v.Steps {
		if !step.IsCall() {
			recorder.Note(0, "", "machine", v.Describe(step))
			continue
		}
		order = append(order, linear.Placement{Call: int64(recorder.Len()), State: abbrev.Truncate(step.State, shownState)})
		const client = 1
		seq := uint64(len(order))
		recorder.Call(0, client, seq, "", step.Input)
		recorder.Return(0, client, seq, "", step.Output, 0)
	}

	// The verdict is known, so give linear.Check that in place of a search.
	h := recorder.History()
	wrong := &h.Operations()[len(order)-1]
	h.Search = func(int) linear.SearchResult {
		return linear.SearchResult{Verdict: linear.Violation, Order: order[:len(order)-1],
			Counterexample: &linear.Counterexample{Rule: linear.RuleOrder, Operation: wrong, Want: want,
				Found: wrong.Output, Where: fmt.Sprint("call ", len(order)), Event: wrong.Return}}
	}
	report, err := linear.Check(h, linear.Options{})
	if err != nil {
		return "", err
	}
	return drawPage(h, report, story)
}

// drawPage writes a page that outlasts the test.
func drawPage(h *linear.History, report *linear.Report, story linear.Story) (path string, err error) {
	file, err := os.CreateTemp("", "servicetest-*.html")
	if err != nil {
		return "", err
	}
	return file.Name(), errors.Join(file.Close(), linear.Draw(h, report, story, file.Name()))
}

// commandToRunTest returns the command that runs a test of this binary again, from anywhere in its
// module.
func commandToRunTest(name string) string {
	levels := strings.Split(name, "/")
	for i, level := range levels {
		levels[i] = "^" + regexp.QuoteMeta(level) + "$"
	}
	return "go test -run " + shell.Quote(strings.Join(levels, "/")) + " " + shell.Quote(testedPackage())
}

func testedPackage() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		if path, ok := strings.CutSuffix(info.Path, ".test"); ok && path != "command-line-arguments" {
			return path
		}
	}
	if dir, err := os.Getwd(); err == nil {
		return dir
	}
	return "."
}
