package command

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/linearize"
	"multipaxos/checker/linear/tallycheck"
	"multipaxos/impl/member/fullsim"
)

// judgeResponses has Porcupine check a run that has passed. The simulator's own oracles should have
// noticed a wrong response, so this checks them too.
func judgeResponses(o fullsim.Options, result fullsim.Result, count *linearize.Count) error {
	_, report, err := firstWrongHistory(result, count)
	if report == nil {
		return err
	}
	o.Log, o.Journal = nil, ""
	return &fullsim.Violation{Property: "Linearizable", Clause: "Linearizable", Detail: report.String(),
		At: result.Time, Options: o}
}

// firstWrongHistory skips an abandoned run, for which no guarantee holds.
func firstWrongHistory(result fullsim.Result, count *linearize.Count) (*linear.History, *linear.Report, error) {
	if result.Abandoned {
		return nil, nil, nil
	}
	return tallycheck.FirstWrong(result.Responses, count)
}

// drawWrongResponse writes Porcupine's page into dir, if a client of a failed run got a wrong response.
func drawWrongResponse(w io.Writer, v *fullsim.Violation, result fullsim.Result, dir string) {
	if h, report, _ := firstWrongHistory(result, nil); report != nil {
		failure, _, _ := strings.Cut(v.Error(), "\n")
		const legend = "The state machine counts commands. A response has that count, and the name of the call."
		drawHistory(w, h, report, linear.Story{Failure: failure, Cause: legend, Command: repeatMembers(v.Options)}, dir)
	}
}

// drawHistory writes Porcupine's page into dir, and prints its name. An error is only printed,
// because the violation must decide the exit code.
func drawHistory(w io.Writer, h *linear.History, report *linear.Report, story linear.Story, dir string) {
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
