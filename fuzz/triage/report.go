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
func (out Output) printSoFar(shrunk *savedrun.File, wanted string) error {
	path, err := out.save(shrunk)
	if err != nil {
		return err
	}
	fmt.Fprintf(out.Writer, "\n%s\nsearching for %s; Ctrl-C skips this, and keeps the files above\n",
		describeBriefly(shrunk, path, out.Program), wanted)
	return nil
}

func (out Output) save(file *savedrun.File) (path string, err error) {
	file.Title = cmp.Or(out.Title, file.Title)
	return file.SaveFound(out.Dir)
}

// printReport saves a run, and prints its report.
func (out Output) printReport(file *savedrun.File) error {
	path, err := out.save(file)
	if err != nil {
		return err
	}
	page, history := savedrun.Pages(path)
	if isInHistory(file) {
		page = history
	}
	// A page of a linearizable history would suggest a violation that it does not show. It is named
	// only beside the note that the search has found none.
	fmt.Fprintf(out.Writer, "\n%s%sopen:           %s\n",
		describe(file, path, out.Program, isInHistory(file) || file.Note != ""), verdicts(file), page)
	return nil
}

// isInHistory reports whether the Porcupine page shows the failure: a wrong response, a call that
// is stuck, or the code of a panic.
func isInHistory(file *savedrun.File) bool {
	return showsWrongResponse(file) || slices.ContainsFunc(file.Broken, isAboutTime) ||
		slices.Contains(file.Broken, "NoPanic")
}

// describeBriefly returns what a user needs of a run if the search for a better one is interrupted.
func describeBriefly(file *savedrun.File, path, program string) string {
	trace, history := savedrun.Pages(path)
	text := describeLength(file) + "\n" + labeled("so far:", []string{file.Failure}) + Code(file) +
		labeled("trace page:", []string{trace})
	if showsWrongResponse(file) {
		text += labeled("Porcupine page:", []string{history})
	}
	return text + describeReplay(file, path, program) + file.Line
}

// describeReplay says how to repeat a saved run, if a command can.
func describeReplay(file *savedrun.File, path, program string) string {
	switch {
	case program != WithoutCheck:
		return fmt.Sprintf("reproduce it with\n  %s replay %s\n", program, shell.Quote(path))
	case isBuiltIn(file.Run):
		return fmt.Sprintf("reproduce it with\n  %s\n", runs.CommandToReplay(path))
	}
	return ""
}

// WithoutCheck makes Report print commands that do not need the program check.
const WithoutCheck = ""

// Report describes a saved run, and names the code at fault, the pages, and the command that
// reproduces it. path is where the run was saved, and program is how to call the check command.
func Report(file *savedrun.File, path, program string) string {
	return describe(file, path, program, true) + verdicts(file)
}

// verdicts returns the end of a report. A bug that was injected on purpose needs no advice.
func verdicts(file *savedrun.File) string {
	if file.Bug != "" && isBuiltIn(file.Run) {
		return ""
	}
	return summarize(file)
}

// describe returns a report without its verdicts.
func describe(file *savedrun.File, path, program string, withPorcupine bool) string {
	var b strings.Builder
	b.WriteString(file.Verdicts)
	if file.Note != "" {
		fmt.Fprintln(&b, file.Note)
	}
	trace, history := savedrun.Pages(path)
	fmt.Fprintf(&b, "\n%s\n", describeLength(file))
	b.WriteString(Code(file))
	fmt.Fprintf(&b, "trace page:     %s\n", trace)
	if withPorcupine {
		fmt.Fprintf(&b, "Porcupine page: %s\n", history)
	}

	if !isBuiltIn(file.Run) { // this project's commands cannot run an application's state machine
		return b.String() + describeReplay(file, path, program)
	}
	play, check := runs.CommandToWritePlayground(path), "go run ./checker/cmd/check"
	if program != WithoutCheck {
		play, check = program+" playground "+shell.Quote(path), program
	}
	fmt.Fprintf(&b, "scenario:       %s\n", runs.CommandToWriteScenario(check, path))
	if _, err := file.PlaygroundLink(path); err == nil {
		fmt.Fprintf(&b, "playground:     %s\n", play)
	}
	b.WriteString(describeReplay(file, path, program))
	if file.Bug == "" { // an injected bug needs no advice
		b.WriteString(RegressionAdvice(path))
	}
	return b.String() + file.Line
}

// describeLength counts the steps that there are to read.
func describeLength(file *savedrun.File) string {
	verb := "the run has"
	if file.IsShrunk {
		verb = "shrunk to"
	}
	if r := file.Repetition; r.Steps > 0 {
		return fmt.Sprintf("%s %s steps; after event %d, the same kinds of step keep repeating", verb,
			digits.Thousands(r.Steps), r.Event)
	}
	return fmt.Sprintf("%s %s steps", verb, digits.Thousands(file.Steps))
}

// Code returns the lines of a report that name the code at fault and its input, as far as known.
func Code(file *savedrun.File) (text string) {
	if file.Received != "" {
		text = labeled("received:", []string{abbrev.Tokens(file.Received)})
	}
	return text + labeled("code:", file.Code) + labeled("helpers:", file.Helpers) + labeled("stack:", file.Stack)
}

// labeled returns a line for each name, with a label on the first.
func labeled(label string, names []string) (text string) {
	for _, name := range names {
		text += fmt.Sprintf("%-15s %s\n", label, name)
		label = ""
	}
	return text
}
