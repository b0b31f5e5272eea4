package history

// This file checks the responses of a run that is in a directory. There are up to two histories of
// them: the clients may have written history.ndjson, and real nodes record one in their journals.
// Both are checked, because the clients' history may lack some responses, or be of another run.
//
// A run passes without any such check only if there is nothing to check: the state machine has no
// model, nobody has called it, or the directory has only a trace.

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/playback"
	"multipaxos/checker/linear"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/internal/evidence"
	"multipaxos/internal/text/shell"
)

// Recorded returns the history in the nodes' journals, or the reason why there is none.
type Recorded func() (*linear.History, error)

// ErrMixed is the error of a [Recorded] whose journals cannot be merged.
var ErrMixed = errors.New("the nodes ran different releases")

// The names of the histories in a run's directory.
const (
	clientsFile  = "history.ndjson"
	recordedFile = "recorded-history.ndjson"
)

// VerifyResponses checks the histories of a run that has journals. If those cover only a part of
// the run, the caller must not let the run pass.
func VerifyResponses(timeout Timeout, dir string, recorded Recorded) error {
	path := filepath.Join(dir, clientsFile)
	h, why := validHistory(recorded)
	if !filekind.IsFile(path) {
		return verifyRecordedAlone(timeout, dir, h, why)
	}

	if why != nil {
		console.Printf("responses in the journals: not checked: %v\n", why)
	}
	return console.RunChecks(
		func() error {
			if why != nil {
				return nil
			}
			return verifyRecordedToo(timeout, dir, h)
		},
		func() error {
			if errors.Is(why, journalmerge.ErrUpgraded) {
				return verifyAcrossUpgrade(timeout, dir, path)
			}
			return verifyFile(timeout, dir, path)
		},
		func() error {
			if why == nil || isExcused(why) || errors.Is(why, ErrMixed) || errors.Is(why, journalmerge.ErrUpgraded) {
				return nil
			}
			return uncheckedError(dir, why)
		},
	)
}

// VerifyWithoutJournals checks the history beside a trace: that of the clients, or else the one
// that an earlier check has taken from the journals.
func VerifyWithoutJournals(timeout Timeout, dir string) error {
	for _, name := range []string{clientsFile, recordedFile} {
		if path := filepath.Join(dir, name); filekind.IsFile(path) {
			return verifyFile(timeout, dir, path)
		}
	}
	noteUnchecked(dir, errors.New("there are no journals"))
	return nil
}

// isExcused reports whether the reason why the nodes recorded no history is no fault. After
// ErrPartial, the caller has a violation to report, or the reason why the run is partial.
func isExcused(why error) bool {
	return errors.Is(why, linear.ErrUnknownMachine) || errors.Is(why, journalmerge.ErrNoCalls) ||
		errors.Is(why, journalmerge.ErrPartial)
}

func noteUnchecked(dir string, why error) {
	console.Printf("history: none, so responses are not checked: %v; clients could write %s\n", why,
		filepath.Join(dir, clientsFile))
}

func uncheckedError(dir string, why error) error {
	return fmt.Errorf("%s: no verdict: the responses are not checked, because %w", dir, why)
}

// verifyRecordedAlone checks the result of [validHistory] for a run whose clients wrote no history.
func verifyRecordedAlone(timeout Timeout, dir string, h *linear.History, why error) error {
	switch {
	case why == nil:
		return saveAndJudge(timeout, dir, h)
	case isExcused(why):
		noteUnchecked(dir, why)
		return nil
	}
	return uncheckedError(dir, why)
}

// verifyRecordedToo checks the history that the nodes recorded, beside that of the clients.
func verifyRecordedToo(timeout Timeout, dir string, h *linear.History) error {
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

func verifyFile(timeout Timeout, dir, path string) error {
	h, err := linear.ReadFile(path)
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

// verifyAcrossUpgrade checks the clients' history of a run in which the state machine changed its
// version. The model keeps the version of the header, so a response that it cannot explain may be
// right under the other version.
func verifyAcrossUpgrade(timeout Timeout, dir, path string) error {
	h, err := linear.ReadFile(path)
	if err != nil {
		return err
	}
	report, err := judge(timeout, h)
	if err != nil {
		return err
	}
	if report.Verdict == linear.Violation {
		return fmt.Errorf("%s: no verdict: one version of the model does not explain all responses, but %w", path,
			journalmerge.ErrUpgraded)
	}
	return printVerdict(dir, path, h, report)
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
	path := filepath.Join(dir, recordedFile)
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
	report, err := judge(timeout, h)
	if err != nil {
		return err
	}
	return printVerdict(dir, path, h, report)
}

func judge(timeout Timeout, h *linear.History) (*linear.Report, error) {
	searching, cancel := timeout.after(searchGrace)
	defer cancel()
	limit, _ := timeout()
	return linear.Check(h, linear.Options{Timeout: limit, Cancel: searching.Done(), CrossCheck: true})
}

func printVerdict(dir, path string, h *linear.History, report *linear.Report) error {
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
	} else if j.IsOutOfMemory {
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
