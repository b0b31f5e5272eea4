package history

// This file checks the responses of a run that is in a directory. There are up to two histories of
// them: the clients may have written history.ndjson, and real nodes record one in their journals.
//
//	the run has     VerifyResponses checks   VerifyRecordedToo checks
//	the clients'    the clients'             nothing
//	the recorded    the recorded             nothing
//	both            the clients'             the recorded
//
// So a command calls both functions for a run that may have journals.

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/playback"
	"multipaxos/checker/linear"
	"multipaxos/checker/linear/linearize"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/internal/evidence"
	"multipaxos/internal/text/shell"
)

// Recorded returns the history in the nodes' journals, or the reason why there is none.
type Recorded func() (*linear.History, error)

// NotRecorded is the [Recorded] of a run whose journals hold no history.
func NotRecorded(reason string) Recorded {
	return func() (*linear.History, error) { return nil, errors.New(reason) }
}

// VerifyResponses checks the history that the clients wrote, or else the one that the nodes
// recorded.
func VerifyResponses(timeout Timeout, dir string, recorded Recorded) error {
	path := filepath.Join(dir, "history.ndjson")
	h, err := linear.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		h, err = validHistory(recorded)
		if errors.Is(err, journalmerge.ErrUpgraded) {
			return fmt.Errorf("%s: no verdict: the responses are not checked, because %w", dir, err)
		}
		if err != nil {
			console.Printf("history: none, so responses are not checked: %v; clients could write %s\n", err, path)
			return nil
		}
		return saveAndJudge(timeout, dir, h)
	}
	if err != nil {
		return err
	}
	isReturn := func(e linear.Event) bool { return e.Kind == linear.Return }
	if h.Run[playback.ScenarioKey] != "" && !slices.ContainsFunc(h.Events, isReturn) {
		console.Println("history: the scenario ends before any response, so there is none to check")
		return nil
	}
	return judgeAndPrint(timeout, dir, path, h)
}

// VerifyRecordedToo checks the history that the nodes recorded, if the clients have also written
// one. The clients' history may lack some responses, or be of another run.
func VerifyRecordedToo(timeout Timeout, dir string, recorded Recorded) error {
	if _, err := os.Stat(filepath.Join(dir, "history.ndjson")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	h, err := validHistory(recorded)
	if err != nil {
		console.Printf("responses in the journals: not checked: %v\n", err)
		return nil
	}
	responses := 0
	for _, e := range h.Events {
		if e.Kind == linear.Return {
			responses++
		}
	}
	// The certificate needs no search, so a correct run does not wait for Porcupine twice.
	if verdict, _ := linear.Certificate(h, linear.Options{}); verdict != linear.Linearizable && responses > 0 {
		return saveAndJudge(timeout, dir, h)
	}
	console.Printf("responses in the journals: the order of the log explains %s\n",
		optext.Count(responses, "response"))
	return nil
}

// validHistory returns the history that the nodes recorded, or why it cannot be checked.
func validHistory(recorded Recorded) (*linear.History, error) {
	h, err := recorded()
	if err != nil {
		return nil, err
	}
	return h, linear.Validate(h) // fails for a state machine without a model
}

// saveAndJudge writes the history that the nodes recorded to dir, and judges it. The verdict does
// not need the file, whose format cannot hold all the bytes and lengths that a machine may use.
func saveAndJudge(timeout Timeout, dir string, h *linear.History) error {
	path := filepath.Join(dir, "recorded-history.ndjson")
	if unfit := linear.Write(io.Discard, h); unfit != nil {
		console.Printf("%s is not written: %v\n", path, unfit)
	} else {
		console.Printf("%s: the calls and responses that the nodes recorded\n", path)
		h.Name = path
		if err := linear.WriteFile(path, h); err != nil {
			return err
		}
	}
	return judgeAndPrint(timeout, dir, path, h)
}

// judgeAndPrint checks that h is linearizable, prints the verdict, and draws a violation in dir.
// Messages call the history by its path.
func judgeAndPrint(timeout Timeout, dir, path string, h *linear.History) error {
	searching, cancel := timeout.after(searchGrace)
	defer cancel()
	limit, _ := timeout()
	report, err := linear.Check(h, linear.Options{Timeout: limit, Cancel: searching.Done(), CrossCheck: true})
	if err != nil {
		return err
	}
	if !report.Passed() {
		console.Println(report)
		if report.Verdict == linear.Unknown {
			return fmt.Errorf("%s: no verdict", path)
		}
		Draw(console.Stdout, h, report, linear.Story{Command: console.Program() + " verify " + shell.Quote(dir)}, dir)
		return console.ErrViolated
	}
	console.Printf("history: one order of the %d operations explains every response\n", report.Operations)
	figures := evidence.Figures{Operations: report.Operations}
	figures.PorcupineFound, figures.PorcupineConfirmed = report.OrderedByPorcupine()
	evidence.Report(figures)
	if j := report.Porcupine(); j.Verdict == linear.Linearizable {
		console.Printf("Porcupine: all %d operations are linearizable: it %s\n", report.Operations, j.Comment)
	} else if strings.HasSuffix(j.Comment, linearize.AtMemoryLimit) {
		console.Printf("Porcupine: no verdict: it %s; use fewer clients for each key, or a smaller state\n",
			j.Comment)
	} else {
		console.Printf("Porcupine: no verdict: it %s; a longer --timeout may help\n", j.Comment)
	}
	return nil
}

// RequirePorcupinePass checks the history in a file with Porcupine alone, and fails without its
// verdict. [VerifyResponses] can pass without one, since Porcupine may give up on a long history.
// This check is for a short history, such as that of a cluster with one cut in its network.
func RequirePorcupinePass(path string, timeout time.Duration) error {
	h, err := linear.ReadFile(path)
	if err == nil {
		err = linear.Validate(h)
	}
	if err != nil {
		return err
	}
	switch linear.Porcupine(h, linear.Options{Timeout: cmp.Or(timeout, time.Minute)}) {
	case linear.Linearizable:
		console.Println("Porcupine: the history is linearizable")
		return nil
	case linear.Violation:
		console.Printf("VIOLATION: Porcupine finds no order of the operations in %s\n", path)
		return console.ErrViolated
	}
	return fmt.Errorf("%s: no verdict from Porcupine", path)
}

// Draw writes Porcupine's page into dir, and prints its name. An error is only printed,
// because the violation must decide the exit code.
func Draw(w io.Writer, h *linear.History, report *linear.Report, story linear.Story, dir string) {
	path := filepath.Join(dir, "history.html")
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		err = linear.Draw(h, report, story, path)
	}
	if err != nil {
		fmt.Fprintf(w, "no Porcupine page: %v\n", err)
		return
	}
	fmt.Fprintf(w, "Porcupine page: %s\n", path)
}
