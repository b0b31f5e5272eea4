package triage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/digits"
	"multipaxos/internal/text/shell"
)

// This file prints the report on a failure. The report has what failed, the run's length, the code
// at fault, the paths of its pages, and the commands that repeat it. It ends with the verdicts of
// verdicts.go: whether the code differs from the specification, whether clients suffer harm, and
// what to do next.

// An Output says where Print puts its results.
type Output struct {
	Writer  io.Writer
	Dir     string // for the saved runs and their pages
	Program string // how to call the check command, or WithoutCheck
	Title   string // replaces the title of the saved runs, unless it is ""
}

// Print shrinks the failure, and may then search for a run that shows its effect on clients. Before
// that search it saves the shrunk run and prints a few lines, so that an interrupt loses nothing.
// The report comes once, at the end, and its last line names the page to open.
func (f Failure) Print(ctx context.Context, out Output) error {
	file, err := f.investigate(ctx, out.printSoFar)
	if broken, ok := errors.AsType[*MachineError](err); ok {
		fmt.Fprintf(out.Writer, "\n%v\n", broken)
		return nil
	}
	if err != nil {
		return err
	}
	return out.printReport(file)
}

// printSoFar saves the shrunk run before a long search, and prints a few lines about it.
func (out Output) printSoFar(shrunk *savedrun.File) error {
	path, err := out.save(shrunk)
	if err != nil {
		return err
	}
	goal := "the effect on clients"
	if showsWrongResponse(shrunk) {
		goal = "a shorter run"
	}
	fmt.Fprintf(out.Writer, "\n%s\nsearching for %s; Ctrl-C skips this, and keeps the files above\n",
		describeBriefly(shrunk, path, out.Program), goal)
	return nil
}

func (out Output) save(f *savedrun.File) (path string, err error) {
	f.Title = cmp.Or(out.Title, f.Title)
	return f.SaveFound(out.Dir)
}

// printReport saves a run, and prints its report.
func (out Output) printReport(f *savedrun.File) error {
	path, err := out.save(f)
	if err != nil {
		return err
	}
	page, history := savedrun.Pages(path)
	if isInHistory(f) {
		page = history
	}
	// A page of a linearizable history would suggest a violation that it does not show. It is named
	// only beside the note that the search has found none.
	fmt.Fprintf(out.Writer, "\n%s%sopen:           %s\n",
		describe(f, path, out.Program, isInHistory(f) || f.Note != ""), verdicts(f), page)
	return nil
}

// isInHistory reports whether the Porcupine page shows the failure: a wrong response, a call that
// is stuck, or the code of a panic.
func isInHistory(f *savedrun.File) bool {
	return showsWrongResponse(f) || slices.ContainsFunc(f.Broken, isAboutTime) || slices.Contains(f.Broken, "NoPanic")
}

// describeBriefly returns what a user needs of a run if the search for a better one is interrupted.
func describeBriefly(f *savedrun.File, path, program string) string {
	trace, history := savedrun.Pages(path)
	text := describeLength(f) + "\n" + labeled("so far:", []string{f.Failure}) + Code(f) +
		labeled("trace page:", []string{trace})
	if showsWrongResponse(f) {
		text += labeled("Porcupine page:", []string{history})
	}
	return text + describeReplay(f, path, program) + f.Line
}

// describeReplay says how to repeat a saved run, if a command can.
func describeReplay(f *savedrun.File, path, program string) string {
	switch {
	case program != WithoutCheck:
		return fmt.Sprintf("reproduce it with\n  %s replay %s\n", program, shell.Quote(path))
	case isBuiltIn(f.Run):
		return fmt.Sprintf("reproduce it with\n  %s\n", runs.CommandToReplay(path))
	}
	return ""
}

// WithoutCheck makes Report print commands that do not need the program check.
const WithoutCheck = ""

// Report describes a saved run, and names the code at fault, the pages, and the command that
// reproduces it. path is where the run was saved, and program is how to call the check command.
func Report(f *savedrun.File, path, program string) string {
	return describe(f, path, program, true) + verdicts(f)
}

// verdicts returns the end of a report, or "" for a bug that was injected on purpose (f.Bug), which
// needs no advice.
func verdicts(f *savedrun.File) string {
	if f.Bug != "" && isBuiltIn(f.Run) {
		return ""
	}
	return summarize(f)
}

// describe returns a report without its verdicts.
func describe(f *savedrun.File, path, program string, withPorcupine bool) string {
	var b strings.Builder
	b.WriteString(f.Verdicts)
	if f.Note != "" {
		fmt.Fprintln(&b, f.Note)
	}
	trace, history := savedrun.Pages(path)
	fmt.Fprintf(&b, "\n%s\n", describeLength(f))
	b.WriteString(Code(f))
	fmt.Fprintf(&b, "trace page:     %s\n", trace)
	if withPorcupine {
		fmt.Fprintf(&b, "Porcupine page: %s\n", history)
	}

	if !isBuiltIn(f.Run) { // this project's commands cannot run an application's state machine
		return b.String() + describeReplay(f, path, program)
	}
	play, check := runs.CommandToWritePlayground(path), "go run ./checker/cmd/check"
	if program != WithoutCheck {
		play, check = program+" playground "+shell.Quote(path), program
	}
	fmt.Fprintf(&b, "scenario:       %s\n", runs.CommandToWriteScenario(check, path))
	if _, err := f.PlaygroundLink(path); err == nil {
		fmt.Fprintf(&b, "playground:     %s\n", play)
	}
	b.WriteString(describeReplay(f, path, program))
	if f.Bug == "" { // an injected bug needs no advice
		b.WriteString(RegressionAdvice(path))
	}
	return b.String() + f.Line
}

// describeLength counts the steps that there are to read.
func describeLength(f *savedrun.File) string {
	verb := "the run has"
	if f.IsShrunk {
		verb = "shrunk to"
	}
	if r := f.Repetition; r.Steps > 0 {
		return fmt.Sprintf("%s %s steps; after event %d, the same kinds of step keep repeating", verb,
			digits.Thousands(r.Steps), r.Event)
	}
	return fmt.Sprintf("%s %s steps", verb, digits.Thousands(f.Steps))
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
