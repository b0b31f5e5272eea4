// Package scenarios is the command line's side of a scenario. It reads the file, has package
// playback play it with or without a mutant, checks the resulting trace and history, and saves them
// as the directory of a run, which the other commands can read.
package scenarios

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/mutants"
	"multipaxos/checker/internal/playback"
	"multipaxos/checker/linear"
	"multipaxos/checker/playground/recorded"
	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/zoo"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario/registers"
	"multipaxos/impl/sim"
	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
)

func init() {
	refine.Register(playback.Registers, func() paxos.Machine { return registers.Registers{} })
	linear.Define(playback.Registers, func() linear.Machine { return registers.Registers{} })
}

// A Run is a scenario that has been played and checked.
type Run struct {
	*playback.Recording
	Bug         string // the mutant that it was played with, if any
	Path, Name  string
	Verdict     error // console.ErrViolated, or nil
	Unvalidated error // why the run has no trace, or nil

	Files   runs.Files // set by Save
	failure string     // the report of what has failed; set by Save
}

// Play plays a scenario, prints it with the results to out, and reports what has failed. All
// commands get their verdict on a scenario from here, so that they cannot differ.
//
// It plays with the given bug, or else with the one that the scenario names.
func Play(ctx context.Context, out io.Writer, path, bug string) (*Run, error) {
	name, text, err := read(path)
	if err != nil {
		return nil, err
	}
	r := &Run{Path: path, Name: name, Bug: cmp.Or(bug, playback.BugOf(text))}
	isBugFromFile := r.Bug != bug
	if isBugFromFile { // the file's text must not become a part of a recommended command
		if _, err := zoo.Find(r.Bug); err != nil {
			return nil, fmt.Errorf("%s:1: %w", name, err)
		}
	}
	play, err := mutants.Builds.Player(ctx, r.Bug)
	switch {
	case err != nil && bug == "":
		return nil, fmt.Errorf("%s:1: the scenario needs '%s': %w", name, r.Command(), err)
	case err != nil:
		return nil, err
	case isBugFromFile:
		fmt.Fprintf(os.Stderr, "%s:1: note: it is played with the bug %s, which this line names\n", name, r.Bug)
	}
	played, err := play(playback.Request{Scenario: text})
	if err != nil {
		return nil, err
	}
	fmt.Fprint(out, played.Output)
	if played.Recording == nil {
		return nil, reportInvalid(name, text, played.Problems)
	}
	noteMissingBank(name, text)
	r.Recording = played.Recording
	return r, r.check(played.Problems)
}

// read reads a file or standard input, whose last line may lack its newline.
func read(path string) (name, text string, err error) {
	name, file := "standard input", os.Stdin
	if path != "-" {
		name = path
		if file, err = os.Open(path); err != nil {
			return name, "", err
		}
		defer file.Close()
	}
	input, err := io.ReadAll(io.LimitReader(file, 2*(textfile.MaxSize+2))) // UTF-16 takes twice the bytes, and a mark.
	if err != nil {
		return name, "", err
	}
	text, err = textfile.DecodeParts(string(input), "----") // A block in another encoding would count as old output.
	if kind := filekind.Content([]byte(text)); path != "-" && kind.HasCommand() && kind != filekind.Scenario {
		return name, "", filekind.Input{Path: path, Kind: kind}.WrongKind()
	}
	if err != nil && len(text) <= textfile.MaxSize {
		return name, "", fmt.Errorf("%s: %w", name, err)
	}
	if text = textfile.Plain(text); text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	text = unindent(text)
	return name, text, textfile.Check(name, text, "scenario")
}

// unindent removes the indentation of the first line from all lines. A scenario that is copied from
// a Markdown list is indented as a whole.
func unindent(text string) string {
	body := strings.TrimLeft(text, " \t")
	indentation := strings.TrimSuffix(text, body)
	return strings.ReplaceAll(body, "\n"+indentation, "\n")
}

// reportInvalid prints the lines that have failed, and returns the error of the invalid line, which
// is the last problem.
func reportInvalid(name, text string, problems []playback.Problem) error {
	last := len(problems) - 1
	printProblems(name, problems[:last])
	err := fmt.Errorf("%s:%d: %s; see '%s play --help'", name, problems[last].Line, problems[last].Text,
		console.Program())
	return filekind.AdviseOnBank(err, text, filekind.BankScenario)
}

func printProblems(name string, problems []playback.Problem) {
	for _, p := range problems {
		fmt.Fprintf(os.Stderr, "%s:%d: %s\n", name, p.Line, p.Text)
	}
}

var (
	bankCommand    = regexp.MustCompile(`^\s*(quietly\s+)?(invoke|read)\s[^"]*"(deposit|transfer|get-balance) `)
	machineCommand = regexp.MustCompile(`(?m)^\s*(quietly\s+)?machine\s`)
)

// noteMissingBank points out a scenario that sends the bank's operations to the default machine.
// That one only responds with errors, so the scenario may well pass.
func noteMissingBank(name, scenario string) {
	if machineCommand.MatchString(scenario) {
		return
	}
	for i, line := range strings.Split(scenario, "\n") {
		if bankCommand.MatchString(line) {
			fmt.Fprintf(os.Stderr, "%s:%d: note: the scenario's machine is registers; %s\n", name, i+1,
				filekind.BankAdvice(filekind.BankScenario))
			return
		}
	}
}

// check sets the verdict from the lines that have failed, or else from the trace and the history.
func (r *Run) check(problems []playback.Problem) error {
	printProblems(r.Name, problems)
	if r.Unjudged != "" {
		NoteUnjudged(r.Name, r.Unjudged)
	}
	if r.Unspecified != nil {
		r.Unvalidated = fmt.Errorf("%s:%d: the run cannot be validated, because the specification has no "+
			"counterpart of %.60q", r.Name, r.Unspecified.Line, r.Unspecified.Text)
	}
	if len(problems) > 0 {
		r.Verdict = console.ErrViolated
		return nil
	}

	recording, err := r.recording("")
	if err != nil {
		return err
	}
	failure, err := recording.Check()
	if err != nil {
		return fmt.Errorf("%s: %w", r.Name, err)
	}
	if failure != "" {
		fmt.Fprintf(os.Stderr, "%s: %s\n", r.Name, failure)
		r.Verdict = console.ErrViolated
	}
	return nil
}

// NoteUnjudged says why the responses of a scenario are not checked.
func NoteUnjudged(name, reason string) {
	fmt.Fprintf(os.Stderr, "%s: no verdict on the responses (Linearizability, SameResponse): %s\n", name, reason)
}

// Command returns the command line that plays the scenario again.
func (r *Run) Command() string {
	if r.Bug != "" {
		return fmt.Sprintf("%s play --bug %s %s", console.Program(), shell.Quote(r.Bug), shell.Quote(r.Path))
	}
	return fmt.Sprintf("%s play %s", console.Program(), shell.Quote(r.Path))
}

// recording returns the run as package runs checks and saves it. The command repeats the run.
func (r *Run) recording(command string) (recording runs.Recording, err error) {
	if r.Error != "" {
		return recording, fmt.Errorf("%s: %s", r.Name, r.Error)
	}
	recording = runs.Recording{Command: command, WhyNoVerdict: r.Unjudged}
	if bug, err := zoo.Find(r.Bug); err == nil {
		recording.Bug = bug.ID + ": " + bug.Title
	}
	if r.Unvalidated == nil {
		recording.Trace = string(r.Trace)
	}
	for _, f := range slices.Backward(r.Failures) {
		if f.Property != runs.Linearizability || r.Unjudged != "" { // otherwise the history's check says more
			recording.Violation = &sim.Violation{
				Property: f.Property, Detail: f.Text, Event: f.Event, Next: recording.Violation,
			}
		}
	}
	recording.History, err = linear.Read(bytes.NewReader(r.History), r.Name)
	return recording, err
}

// Save writes the files of the run to dir, with its pages.
func (r *Run) Save(dir, command string) error {
	recording, err := r.recording(command)
	if err != nil {
		return err
	}
	if r.Bug != "" {
		defer os.Setenv(overlay.Switch, os.Getenv(overlay.Switch))
		_ = os.Setenv(overlay.Switch, r.Bug) // the report then quotes the source with the bug
	}
	r.failure, r.Files, err = recording.Save(dir)
	return err
}

// Report saves the run in dir, and says where its pages are and what has failed. The report goes to
// standard error, because the output is the scenario.
func (r *Run) Report(notes console.Notes, dir, command string) error {
	if err := r.Save(dir, command); err != nil {
		return notes.KeepVerdict(r.Verdict, err)
	}
	fmt.Fprint(os.Stderr, "\n", r.failure)
	if r.Unvalidated != nil {
		fmt.Fprintln(os.Stderr, r.Unvalidated)
	} else {
		fmt.Fprintf(os.Stderr, "trace page:     %s\n", r.Files.Page)
	}
	fmt.Fprintf(os.Stderr, "Porcupine page: %s\n", r.Files.HTML)
	if r.failure == "" && r.Verdict == nil {
		return nil
	}
	fmt.Fprintf(os.Stderr, "reproduce it with\n  %s\n", command)
	return console.ErrViolated
}

// PlaygroundLink returns the fragment that opens a scenario in the playground, with the given bug
// or else the one that the scenario names. The page has every bug, and gives its own verdict.
func PlaygroundLink(path, bug string) (string, error) {
	name, text, err := read(path)
	if err != nil {
		return "", err
	}
	played := playback.Play(playback.Request{Scenario: text})
	if played.Recording == nil {
		return "", reportInvalid(name, text, played.Problems)
	}
	if bug = cmp.Or(bug, playback.BugOf(text)); bug != "" {
		_, err = zoo.Find(bug)
	}
	return (&recorded.Run{Moves: played.Recording.Commands, Bug: bug}).Fragment(), err
}
