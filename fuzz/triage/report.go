package triage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/shell"
)

// This file prints the report on a failure. For each saved run, the report has what failed, the
// run's length, the code at fault, the paths of its pages, and the commands that repeat it. It ends
// with the verdicts of verdicts.go: whether the code differs from the specification, whether
// clients suffer harm, and what to do next.

// An Output says where Print puts its results.
type Output struct {
	Writer  io.Writer
	Dir     string // for the saved runs and their pages
	Program string // how to call the check command, or WithoutCheck
	Title   string // replaces the title of the saved runs, unless it is ""
}

// Print shrinks the failure, and may then search for a run that shows its effect on clients. Unlike
// Investigate, it saves and reports each run as soon as it exists, so that an interrupt loses
// nothing. The verdicts come once, at the end.
func (f Failure) Print(ctx context.Context, out Output) error {
	shrunk, isFinal, err := f.shrink(ctx)
	if broken, ok := errors.AsType[*MachineError](err); ok {
		fmt.Fprintf(out.Writer, "\n%v\n", broken)
		return nil
	}
	if err != nil {
		return err
	}
	if err := out.saveAndPrint("the same bug, in a run whose events have their own numbers", shrunk); err != nil {
		return err
	}
	if isFinal {
		fmt.Fprint(out.Writer, verdicts(shrunk))
		return nil
	}

	goal, heading := "the effect on clients", "the same bug, in a run that shows more of its effect"
	if isLongWrongResponse(shrunk) {
		goal, heading = "a shorter run", "the same bug, in a shorter run"
	}
	fmt.Fprintf(out.Writer, "\nsearching for %s; Ctrl-C skips this, and keeps the files above\n", goal)
	file, err := f.searchForHarm(ctx, shrunk)
	switch {
	case err != nil: // returned below
	case file != shrunk:
		err = out.saveAndPrint(heading, file)
	case file.Note != "":
		fmt.Fprintln(out.Writer, file.Note)
		_, err = file.SaveFound(out.Dir) // the same files, with the note
	}
	if err == nil {
		fmt.Fprint(out.Writer, verdicts(file))
	}
	return err
}

// saveAndPrint saves a run, and prints its report without the verdicts.
func (out Output) saveAndPrint(heading string, f *savedrun.File) error {
	f.Title = cmp.Or(out.Title, f.Title)
	path, err := f.SaveFound(out.Dir)
	if err == nil {
		fmt.Fprintf(out.Writer, "\n%s:\n%s", heading, describe(f, path, out.Program))
	}
	return err
}

// WithoutCheck makes Report print commands that do not need the program check.
const WithoutCheck = ""

// Report describes a saved run, and names the code at fault, the pages, and the command that
// reproduces it. path is where the run was saved, and program is how to call the check command.
func Report(f *savedrun.File, path, program string) string {
	return describe(f, path, program) + verdicts(f)
}

// verdicts returns the end of a report, or "" for a bug that was injected on purpose (f.Bug), which
// needs no advice.
func verdicts(f *savedrun.File) string {
	if f.Bug != "" && isBuiltIn(f.Repro) {
		return ""
	}
	return summarize(f)
}

// describe returns a report without its verdicts.
func describe(f *savedrun.File, path, program string) string {
	var b strings.Builder
	b.WriteString(f.Verdicts)
	if f.Note != "" {
		fmt.Fprintln(&b, f.Note)
	}
	trace, history := savedrun.Pages(path)
	fmt.Fprintf(&b, "\n%s\n", describeLength(f))
	b.WriteString(Code(f))
	fmt.Fprintf(&b, "trace page:     %s\n", trace)
	fmt.Fprintf(&b, "Porcupine page: %s\n", history)

	if !isBuiltIn(f.Repro) { // this project's commands cannot run an application's state machine
		if program != WithoutCheck {
			fmt.Fprintf(&b, "reproduce it with\n  %s replay %s\n", program, shell.Quote(path))
		}
		return b.String()
	}
	play, replay, check := runs.CommandToWritePlayground(path), runs.CommandToReplay(path), "go run ./checker/cmd/check"
	if program != WithoutCheck {
		check = program
		play, replay = program+" playground "+shell.Quote(path), program+" replay "+shell.Quote(path)
	}
	fmt.Fprintf(&b, "scenario:       %s\n", runs.CommandToWriteScenario(check, path))
	if _, err := f.PlaygroundLink(path); err == nil {
		fmt.Fprintf(&b, "playground:     %s\n", play)
	}
	fmt.Fprintf(&b, "reproduce it with\n  %s\n", replay)
	if f.Bug == "" { // an injected bug needs no advice
		b.WriteString(RegressionAdvice(path))
	}
	return b.String()
}

// describeLength counts the steps that there are to read.
func describeLength(f *savedrun.File) string {
	verb := "the run has"
	if f.IsShrunk {
		verb = "shrunk to"
	}
	if r := f.Repetition; r.Steps > 0 {
		return fmt.Sprintf("%s %s steps; after event %d, the same kinds of step keep repeating", verb,
			runs.Thousands(r.Steps), r.Event)
	}
	return fmt.Sprintf("%s %s steps", verb, runs.Thousands(f.Steps))
}

// Code returns the lines of a report that name the code at fault and its input, as far as known.
func Code(f *savedrun.File) (text string) {
	if f.Received != "" {
		text = labeled("received:", []string{abbrev.Tokens(f.Received)})
	}
	return text + labeled("code:", f.Code) + labeled("helpers:", f.Helpers) + labeled("stack:", f.Stack)
}

// labeled returns a line for each name, with a label on the first.
func labeled(label string, names []string) (text string) {
	for _, name := range names {
		text += fmt.Sprintf("%-15s %s\n", label, name)
		label = ""
	}
	return text
}
