package savedrun

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/playground/recorded"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/internal/explain"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
)

// This file writes a saved run, and its HTML pages. The trace page shows each step of each node.
// The Porcupine page shows the clients' calls, as the linearizability checker Porcupine draws them,
// with an explanation of the failure. A link opens the run in the playground, where a reader can
// step through it. Other packages draw the pages; this file gathers their input.

// Save writes the file to dir/name.txtar, and its pages beside it: see Draw.
func (f *File) Save(dir, name string) (path string, err error) {
	return f.save(dir, name, filepath.Join(dir, name+".html"))
}

// save is Save, and writes the pages beside tracePage, which must lie in dir or below it.
func (f *File) save(dir, name, tracePage string) (path string, err error) {
	if err := os.MkdirAll(filepath.Dir(tracePage), 0o755); err != nil {
		return "", err
	}
	path = filepath.Join(dir, name+".txtar")
	if err := textfile.Write(path, f.String()); err != nil {
		return "", err
	}
	return path, f.draw(tracePage, path, func(string) bool { return false })
}

// SaveFound is like Save. It derives the name from the properties, the schedule and the bug, so it
// overwrites no other failing run.
func (f *File) SaveFound(dir string) (path string, err error) {
	sum := fnv.New32a()
	_, _ = io.WriteString(sum, f.Schedule+f.Bug)
	return f.Save(dir, fmt.Sprintf("%s-%08x", strings.ToLower(strings.Join(f.Properties(), "-")), sum.Sum32()))
}

// Pages returns the paths of the trace page and the Porcupine page that belong to a saved run.
func Pages(file string) (trace, history string) {
	base := strings.TrimSuffix(file, filepath.Ext(file))
	return base + ".html", base + ".history.html"
}

// Draw writes the trace page to path, and beside it the Porcupine page, the verdict as JSON, and
// the link that opens the run in the playground. file is the path of the saved run. A File that was
// read from disk must be replayed first. Draw leaves the link and the Porcupine page as they are if
// a gallery keeps them under version control.
func (f *File) Draw(path, file string) error { return f.draw(path, file, isKeptByGallery) }

// draw is Draw, and leaves alone the link and the Porcupine page if isKept says so.
func (f *File) draw(path, file string, isKept func(path string) bool) error {
	v, err := f.verdict(file)
	if err != nil {
		return err
	}
	if fragment, err := f.PlaygroundLink(file); err == nil && !isKept(runs.LinkFile(path)) {
		if err := textfile.Write(runs.LinkFile(path), fragment); err != nil {
			return err
		}
	}

	_, drawing := Pages(path)
	if !isKept(drawing) {
		if err := f.drawHistory(v, file, filepath.Base(path), drawing); err != nil {
			return err
		}
	}
	run := tracepage.Run{Verdict: v, Links: tracepage.Operations(drawing)}
	if f.recording.outcome.WrongStep() == nil { // otherwise the page opens at the step that the specification forbids
		run.Event = f.Repetition.Event // a stuck run only repeats itself after this event
	}
	return f.writeTracePage(path, run)
}

// drawHistory writes the Porcupine page of the run that is saved as file. It links to tracePage. If
// that is empty, it shows the command that writes the trace page.
func (f *File) drawHistory(v tracepage.Verdict, file, tracePage, path string) error {
	o := f.recording.outcome
	report := o.Report
	if report == nil { // for example, an invariant has failed before the first call
		report = &linear.Report{Verdict: linear.Unknown, Reason: "the run has no history that could be checked"}
	}

	run := explain.Run{Verdict: v, History: o.History, Report: report, Trace: f.openTrace, TracePage: tracePage}
	run.Stuck = o.Stuck
	run.RepeatsAfter = f.Repetition.Event
	if tracePage == "" {
		run.PageCommand = runs.CommandToWritePage(file)
	}
	if f.Bug != "" {
		run.Bug = f.Bug + ": " + f.Title
	}
	if runs.BreaksOnlyRules(v) {
		run.Notes = append(run.Notes, "This run breaks a rule of today's design, but shows no harm.")
	}
	if f.Note != "" {
		run.Notes = append(run.Notes, f.Note)
	}
	if _, err := f.PlaygroundLink(file); err != nil {
		run.Unplayable = err.Error()
	} else { // The link lies beside this page.
		name := cmp.Or(tracePage, filepath.Base(file))
		run.PlayCommand = runs.CommandToWritePlayground(filepath.Join(filepath.Dir(path), name))
	}

	story, err := run.Story()
	if err != nil {
		return err
	}
	return linear.Draw(o.History, report, story, path)
}

func (f *File) openTrace() (*trace.Reader, error) {
	if f.recording != nil {
		return trace.Read(bytes.NewReader(f.recording.trace), "trace.ndjson")
	}
	return trace.Read(strings.NewReader(f.Trace), "trace.ndjson")
}

// PlaygroundLink returns the fragment of a link that opens the run in the playground, or an error
// if the playground cannot play the run. file is the path of the saved run. If f was read from
// there, its Trace must not be truncated.
func (f *File) PlaygroundLink(file string) (fragment string, err error) {
	history, err := linear.Read(strings.NewReader(f.History), "history.ndjson")
	if err != nil {
		return "", err
	}
	events, err := f.openTrace()
	if err != nil {
		return "", err
	}
	defer events.Close()

	name := filepath.Base(file)
	run := recorded.Run{Bug: f.Bug, Properties: f.Properties(), Name: name}
	run.TracePage, _ = Pages(name)
	if run.Moves, run.Events, err = recorded.FromTrace(events, history); err != nil {
		return "", err
	}
	return run.Fragment(), nil
}

// verdict returns the outcome's verdict, with the file's title and replay command.
func (f *File) verdict(file string) (tracepage.Verdict, error) {
	if f.recording == nil {
		return tracepage.Verdict{}, errors.New("a run that was read from a file must be replayed before it is drawn")
	}
	v, err := f.recording.outcome.Judged(f.openTrace)
	v.Command = runs.CommandToReplay(file)
	if !slices.Contains(workload.Machines, f.recording.outcome.Machine) {
		v.Command = "" // only the application's own programs know its state machine
	}
	if f.Bug != "" { // only the program check can inject a known bug
		v.Command = runs.ReplayPrefix + shell.Quote(filepath.ToSlash(file))
		v.NameBug(f.Bug + ": " + f.Title)
	}
	return v, err
}

// writeTracePage writes the trace page and the verdict. Package tracepage reads its input from
// files.
func (f *File) writeTracePage(path string, run tracepage.Run) (err error) {
	dir, err := os.MkdirTemp("", "page")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	run.Trace = filepath.Join(dir, "trace.ndjson")
	run.History = filepath.Join(dir, "history.ndjson")
	run.IsTraceTemporary = true
	if err := textfile.Write(run.Trace, string(f.recording.trace)); err != nil {
		return err
	}
	if err := textfile.Write(run.History, f.History); err != nil {
		return err
	}
	if err := run.Verdict.Write(path[:len(path)-len(filepath.Ext(path))]+".verdict.json", run.Trace); err != nil {
		return err
	}
	return tracepage.Write(path, run)
}
