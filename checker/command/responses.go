package command

// This file checks the responses of a run that is in a directory. There are up to two histories of
// them: the clients may have written one, and the journals of real nodes hold another.

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/playback"
	"multipaxos/checker/linear"
	"multipaxos/checker/linear/linearize"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/internal/evidence"
	"multipaxos/internal/text/shell"
)

func noHistory(reason string) func() (*linear.History, error) {
	return func() (*linear.History, error) { return nil, errors.New(reason) }
}

// verifyClientHistory checks the history that the clients wrote, or else the one that the nodes
// recorded.
func verifyClientHistory(c *cli.Command, dir string, recorded func() (*linear.History, error)) error {
	path := filepath.Join(dir, "history.ndjson")
	h, err := linear.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		h, err = validHistory(recorded)
		if errors.Is(err, journalmerge.ErrUpgraded) {
			return fmt.Errorf("%s: no verdict: the responses are not checked, because %w", dir, err)
		}
		if err != nil {
			fmt.Fprintf(stdout, "history: none, so responses are not checked: %v; clients could write %s\n", err, path)
			return nil
		}
		return verifyRecordedHistory(c, dir, h)
	}
	if err != nil {
		return err
	}
	isReturn := func(e linear.Event) bool { return e.Kind == linear.Return }
	if h.Run[playback.ScenarioKey] != "" && !slices.ContainsFunc(h.Events, isReturn) {
		fmt.Fprintln(stdout, "history: the scenario ends before any response, so there is none to check")
		return nil
	}
	return verifyResponses(c, dir, path, h)
}

// verifyJournalResponses checks the responses in the journals if verifyClientHistory does not, because
// the clients have written a history. That history may lack some responses, or be of another run.
func verifyJournalResponses(c *cli.Command, dir string, recorded func() (*linear.History, error)) error {
	if _, err := os.Stat(filepath.Join(dir, "history.ndjson")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	h, err := validHistory(recorded)
	if err != nil {
		fmt.Fprintf(stdout, "responses in the journals: not checked: %v\n", err)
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
		return verifyRecordedHistory(c, dir, h)
	}
	fmt.Fprintf(stdout, "responses in the journals: the order of the log explains %s\n",
		optext.Count(responses, "response"))
	return nil
}

// validHistory returns the history that the nodes recorded, or why it cannot be checked.
func validHistory(recorded func() (*linear.History, error)) (*linear.History, error) {
	h, err := recorded()
	if err != nil {
		return nil, err
	}
	return h, linear.Validate(h) // fails for a state machine without a model
}

// verifyRecordedHistory saves and checks the history that the nodes recorded.
func verifyRecordedHistory(c *cli.Command, dir string, h *linear.History) error {
	path := filepath.Join(dir, "recorded-history.ndjson")
	if err := saveRecordedHistory(path, h); err != nil {
		return err
	}
	return verifyResponses(c, dir, path, h)
}

// verifyResponses checks that the history at path is linearizable, and draws a violation in dir.
func verifyResponses(c *cli.Command, dir, path string, h *linear.History) error {
	searching, cancel := afterTimeout(c, searchGrace)
	defer cancel()
	report, err := linear.Check(h, linear.Options{Timeout: c.Duration("timeout"), Cancel: searching.Done(),
		CrossCheck: true})
	if err != nil {
		return err
	}
	if !report.Passed() {
		fmt.Fprintln(stdout, report)
		if report.Verdict == linear.Unknown {
			return fmt.Errorf("%s: no verdict", path)
		}
		drawHistory(stdout, h, report, linear.Story{Command: program() + " verify " + shell.Quote(dir)}, dir)
		return errViolated
	}
	fmt.Fprintf(stdout, "history: one order of the %d operations explains every response\n", report.Operations)
	figures := evidence.Figures{Operations: report.Operations}
	figures.PorcupineFound, figures.PorcupineConfirmed = report.OrderedByPorcupine()
	evidence.Report(figures)
	if j := report.Porcupine(); j.Verdict == linear.Linearizable {
		fmt.Fprintf(stdout, "Porcupine: all %d operations are linearizable: it %s\n", report.Operations, j.Comment)
	} else if strings.HasSuffix(j.Comment, linearize.AtMemoryLimit) {
		fmt.Fprintf(stdout, "Porcupine: no verdict: it %s; use fewer clients for each key, or a smaller state\n",
			j.Comment)
	} else {
		fmt.Fprintf(stdout, "Porcupine: no verdict: it %s; a longer --timeout may help\n", j.Comment)
	}
	return nil
}

// saveRecordedHistory writes a history, or says why its format cannot hold it. A state machine may use
// any bytes, and longer texts than a line has. The verdict does not need the file.
func saveRecordedHistory(path string, h *linear.History) error {
	if unfit := linear.Write(io.Discard, h); unfit != nil {
		fmt.Fprintf(stdout, "%s is not written: %v\n", path, unfit)
		return nil
	}
	fmt.Fprintf(stdout, "%s: the calls and responses that the nodes recorded\n", path)
	h.Name = path
	return linear.WriteFile(path, h)
}
