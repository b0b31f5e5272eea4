// Package transcribe writes a simulated run as a scenario, which a user can edit and play.
//
// Package recorded supplies the moves, without running a handler. This package plays them before it
// returns a scenario, because a scenario that takes another course would mislead its reader. So it
// must run in a program with the same protocol as the simulator had, including any mutant.
package transcribe

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"multipaxos/checker/internal/playback"
	"multipaxos/checker/linear"
	"multipaxos/checker/playground/recorded"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/textfile"
)

// A Scenario takes the same steps as a simulated run.
type Scenario struct {
	Text string

	// Unshown lists the properties that the run violates, but that package scenario does not report
	// for the scenario. It omits Refinement, which a check of the scenario's trace shows.
	Unshown []string
}

// rules has the name in package scenario for each property that the simulator calls differently.
var rules = map[string]string{"Liveness": "Progress"}

// Run returns the scenario of the run that has these files, or says why there is none. bug names
// the mutant that the run was made with, if any.
func Run(files runs.Files, bug string) (Scenario, error) {
	moves, err := readMoves(files)
	if err != nil {
		return Scenario{}, err
	}
	verdict, err := tracepage.ReadVerdict(files.Verdict)
	if err != nil {
		return Scenario{}, err
	}
	var violated []string
	for _, f := range verdict.Findings {
		if f.Property != runs.Refinement {
			violated = append(violated, f.Property)
		}
	}

	isStuck := slices.ContainsFunc(violated, func(property string) bool { return runs.CheckOf(property) == "Liveness" })
	played := playback.Play(playback.Request{Scenario: layOut(moves, bug, isStuck)})
	if err := checkCourse(files.Trace, played, isStuck); err != nil {
		return Scenario{}, err
	}
	if len(played.Output) > textfile.MaxSize {
		return Scenario{}, fmt.Errorf("its scenario would have more than %d MiB", textfile.MaxSize>>20)
	}
	s := Scenario{Text: played.Output}
	for _, property := range violated {
		check := runs.CheckOf(property)
		isRule := func(f playback.Failure) bool { return f.Property == cmp.Or(rules[check], check) }
		if !slices.ContainsFunc(played.Recording.Failures, isRule) {
			s.Unshown = append(s.Unshown, property)
		}
	}
	return s, nil
}

func readMoves(files runs.Files) ([]string, error) {
	file, err := os.Open(files.History)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	history, err := linear.Read(file, files.History)
	if err != nil {
		return nil, err
	}
	events, err := trace.Open(files.Trace)
	if err != nil {
		return nil, err
	}
	defer events.Close()
	return recorded.ScenarioMoves(events, history)
}

// layOut returns a scenario without output, with a block for each move. A scenario has no clock, so
// only the command "recover" can show that a call is stuck.
func layOut(moves []string, bug string, isStuck bool) string {
	if isStuck {
		moves = append(moves, "quietly recover")
	}
	if bug != "" {
		bug = "--bug " + bug + " "
	}
	return "# A run of the simulator. Play it with: check play " + bug + "FILE\n\n" +
		strings.Join(append(moves, "quietly leave all"), "\n----\n\n") + "\n----\n"
}

// checkCourse returns an error unless each move applies, and the nodes take the steps of the trace.
// If the scenario ends with a recovery, further steps follow.
func checkCourse(tracePath string, played playback.Result, recovers bool) error {
	if played.Recording == nil {
		return fmt.Errorf("a move is invalid: %s", played.Problems[0].Text)
	}
	if played.Recording.Error != "" {
		return errors.New(played.Recording.Error)
	}
	simulated, err := os.ReadFile(tracePath)
	if err != nil {
		return err
	}
	if err := compareSteps(simulated, played.Recording.Trace, recovers); err != nil {
		return err
	}
	for _, f := range played.Recording.Failures {
		if f.Property == "Expectation" {
			line, _, _ := strings.Cut(f.Text, "\n")
			return fmt.Errorf("a move does not apply: %s", line)
		}
	}
	return nil
}
