package scenarios

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/mutants"
	"multipaxos/checker/command/internal/schedules"
	"multipaxos/checker/internal/playback"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/triage"
	"multipaxos/fuzz/zoo"
)

// Dir is the directory with the project's scenarios.
const Dir = "impl/paxos/testdata/"

// Lessons are the scenarios to begin with, in order.
var Lessons = []struct{ File, Shows string }{
	{"command.txt", "a command is decided and executed"},
	{"highest-vote.txt", "a new leader chooses between two votes"},
	{"election.txt", "the leader fails, and another node is elected"},
	{"collision.txt", "two commands compete for one slot"},
	{"catchup.txt", "a node has missed decisions"},
	{"crash.txt", "a node crashes, and recovers from its disk"},
	{"learner.txt", "a node restarts after losing its disk"},
	{"replaced.txt", "a new disk gets the member's vote"},
	{"founding.txt", "three nodes bootstrap a cluster"},
	{"removed.txt", "a member is removed"},
	{"read.txt", "a read needs no slot"},
}

// List prints the lessons, and the bugs that a scenario shows.
func List(w io.Writer) {
	fmt.Fprint(w, "Play these first, one after the other, in the project's root directory:\n\n")
	for _, l := range Lessons {
		fmt.Fprintf(w, "  %s play %s%-16s  %s\n", console.Program(), Dir, l.File, l.Shows)
	}
	fmt.Fprintf(w, "\nThen break a rule, and see what goes wrong: '%s play --bug ID'.\n"+
		"ID is one of\n\n", console.Program())
	line := " "
	for _, b := range zoo.Bugs() {
		if b.Scenario == "" {
			continue
		}
		if len(line)+len(b.ID) >= 100 {
			fmt.Fprintln(w, line)
			line = " "
		}
		line += " " + b.ID
	}
	fmt.Fprintf(w, "%s\n\nTo write your own scenario, copy one and change it. '%s play --help' lists the commands.\n",
		line, console.Program())
	fmt.Fprintf(w, "For the bank, copy %s.\n", filekind.BankScenario)
}

// TellStory plays the scenario of a bug up to the violation, and returns console.ErrViolated.
func TellStory(play mutants.Player, b zoo.Bug) error {
	name, text, err := read(Dir + b.Scenario + ".txt")
	if err != nil {
		return err
	}
	story, err := play(playback.Request{Scenario: text, Shows: b.Shows})
	if err != nil {
		return err
	}
	if len(story.Problems) == 0 {
		return fmt.Errorf("%s does not show bug %s: no line fails with %q", name, b.ID, b.Shows)
	}
	console.Printf("bug:      %s\nbreaks:   %s\nlook for: %s\n\n%s", b.Title, b.Breaks, b.Shows, story.Output)
	fmt.Fprintf(os.Stderr, "%s:%d: %s\n", name, story.Problems[0].Line, story.Problems[0].Text)
	return console.ErrViolated
}

const simulatedHeading = "\nthe same bug in a simulated bank cluster:\n"

// ReportSimulated follows the story of a known bug, and never a user's scenario. It reports the
// saved run of the bug, or else the result of a short search. It always returns
// console.ErrViolated.
func ReportSimulated(ctx context.Context, bug string) error {
	if reportSaved(bug) {
		return console.ErrViolated
	}
	options := search.Options{Method: "pos", Seed: 1, Runs: 5000, ValidateSteps: true,
		Small: runs.Cluster{Clients: 3, Operations: 8}}
	found, err := search.Search(ctx, options)
	switch {
	case err != nil:
		fmt.Fprintf(os.Stderr, "cannot search for a simulated run that fails: %v\n", err)
	case found.Failure != nil:
		fmt.Fprint(os.Stderr, simulatedHeading)
		failure := triage.NewFailure(found.Schedule, found.Failure, "found after a scenario failed")
		failure.Bug = bug
		return schedules.ReportFailure(ctx, failure)
	default:
		fmt.Fprintf(os.Stderr, "\nnone of %d simulated runs shows the bug, so there are no pages\n", found.Runs)
	}
	return console.ErrViolated
}

// reportSaved writes the pages of the bug's run in the gallery to console.OutDir, and prints the
// report. It returns false if there is no such run, or the run no longer shows the bug.
func reportSaved(bug string) bool {
	f, err := savedrun.Read(filepath.Join(console.GalleryDir, bug+".txtar"))
	if err != nil {
		return false
	}
	r, err := f.Replay()
	if err != nil || !r.Reproduced() {
		return false
	}
	if path, err := r.Rerun.Save(console.OutDir, bug); err != nil {
		fmt.Fprintf(os.Stderr, "not saved: %v\n", err)
	} else {
		fmt.Fprint(os.Stderr, simulatedHeading, triage.Report(r.Rerun, path, console.Program()))
	}
	return true
}
