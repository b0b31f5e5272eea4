// Package runfiles finds the trace of a run, whatever kind of file holds the run, and reads what
// the run's directory says besides.
package runfiles

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/history"
	"multipaxos/checker/command/internal/journals"
	"multipaxos/checker/command/internal/scenarios"
	"multipaxos/checker/command/internal/schedules"
	"multipaxos/checker/internal/inputs"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/playback"
	"multipaxos/checker/linear"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/trace"
	"multipaxos/internal/system/ospath"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
)

// A Loader finds the trace of a run. For a scenario, a schedule, a saved run or journals, it first
// writes the trace to a file. It remembers what must keep a check of those runs from passing.
type Loader struct {
	partial   error    // set if a check covers only a part of a directory or of its run
	temporary []string // directories
	replayed  bool     // an earlier schedule's files occupy the directory "replay"
	verdict   error    // console.ErrViolated if a scenario has failed
}

// Check returns the result of a check on the runs that it loads. A scenario that has failed
// fails the check too, because its run is not the one that the user has described. The
// temporary files remain only if the check's own report refers to them.
func Check(check func(*Loader) error) error {
	var l Loader
	err := check(&l)
	if !errors.Is(err, console.ErrViolated) {
		l.RemoveFiles()
	}
	return cmp.Or(err, l.verdict, l.partial)
}

// WithTrace reads the trace of a run, for a command that gives no verdict on a scenario's lines.
func WithTrace(ctx context.Context, path string, use func(*trace.Reader) error) error {
	var l Loader
	defer l.RemoveFiles()
	path, err := l.Trace(ctx, path)
	if err != nil {
		return err
	}
	reader, err := trace.Open(path)
	if err != nil {
		return err
	}
	defer reader.Close()
	return use(reader)
}

// RemoveFiles removes the temporary files.
func (l *Loader) RemoveFiles() {
	for _, dir := range l.temporary {
		_ = os.RemoveAll(dir)
	}
}

// tempDir creates a temporary directory for the files of the run at path.
func (l *Loader) tempDir(path string) (string, error) {
	dir, err := os.MkdirTemp("", filepath.Base(schedules.ScenarioDir(path))+"-")
	if err == nil {
		l.temporary = append(l.temporary, dir)
	}
	return dir, err
}

// Trace returns the file with the trace of a run, and writes that file if the run has none.
func (l *Loader) Trace(ctx context.Context, path string) (string, error) {
	in, err := filekind.Require(path, filekind.Trace, filekind.Run, filekind.Journals, filekind.Scenario,
		filekind.Schedule, filekind.SavedRun)
	if err != nil {
		return "", err
	}
	l.partial = in.Dir.Verdict(l.partial)
	switch in.Kind {
	case filekind.Run:
		return ospath.Join(path, "trace.ndjson"), nil
	case filekind.Journals:
		inside := filepath.Join(path, "trace.ndjson")
		merged, err := journals.Merge(path, inside)
		l.partial = cmp.Or(l.partial, journals.PartialError(path, merged.Partial))
		return inside, err
	case filekind.Scenario:
		played, err := l.Scenario(ctx, path)
		if err != nil {
			return "", err
		}
		return played.Files.Trace, played.Unvalidated
	case filekind.Schedule:
		return l.ScheduleTrace(path)
	case filekind.SavedRun:
		return l.savedTrace(path)
	}
	return path, nil
}

// Scenario plays a scenario without printing it, and writes its trace and history.
func (l *Loader) Scenario(ctx context.Context, path string) (*scenarios.Run, error) {
	r, err := scenarios.Play(ctx, io.Discard, path, "")
	if err != nil {
		return nil, err
	}
	l.verdict = cmp.Or(l.verdict, r.Verdict)
	return r, l.WriteFiles(r)
}

// WriteFiles writes the trace and the history of a scenario to a temporary directory.
func (l *Loader) WriteFiles(r *scenarios.Run) error {
	if r.Error != "" {
		return fmt.Errorf("%s: %s", r.Name, r.Error)
	}
	dir, err := l.tempDir(r.Path)
	if err != nil {
		return err
	}
	r.Files = runs.Files{
		Dir: dir, Trace: filepath.Join(dir, "trace.ndjson"), History: filepath.Join(dir, "history.ndjson"),
	}
	return errors.Join(textfile.Write(r.Files.Trace, string(r.Trace)),
		textfile.Write(r.Files.History, string(r.History)))
}

// ScheduleTrace runs the schedule in a file, and returns the file of its trace.
func (l *Loader) ScheduleTrace(path string) (string, error) {
	r, err := runs.ReadRun(path)
	if err != nil {
		return "", err
	}
	dir := filepath.Join(console.OutDir, "replay")
	if l.replayed { // TLC reads the traces only when all are written, so none may replace another
		if dir, err = l.tempDir(path); err != nil {
			return "", err
		}
	}
	l.replayed = true
	files, err := schedules.Save(r, path, dir)
	return files.Trace, err
}

func (l *Loader) savedTrace(path string) (string, error) {
	f, err := savedrun.Read(path)
	if err != nil {
		return "", err
	}
	if strings.Count(f.Trace, "\n") < f.TraceLines {
		return "", fmt.Errorf("%s has only the beginning of its trace: '%s replay --out DIR %s' writes all of it",
			path, console.Program(), shell.Quote(path))
	}
	dir, err := l.tempDir(path)
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "trace.ndjson")
	return file, textfile.Write(file, f.Trace)
}

// ReportSavedFailure reports the failure in the verdict of a run's directory, if it has one. Only
// the simulator sees some failures, such as a stuck call.
func ReportSavedFailure(dir string) error {
	verdictPath := ospath.Join(dir, "verdict.json")
	if !filekind.IsFile(verdictPath) {
		return nil
	}
	v, err := tracepage.ReadVerdict(verdictPath)
	if err != nil {
		return err
	}
	switch isOfTrace := v.IsOf(filepath.Join(dir, "trace.ndjson")); {
	case v.Outcome == tracepage.Failed && !isOfTrace: // The trace may have been damaged or lost.
		return fmt.Errorf("%s: no verdict: the file records a failure, but of another trace: "+
			"restore that trace, or delete the file if it is left from an earlier run", verdictPath)
	case !isOfTrace:
		fmt.Fprintf(os.Stderr, "%s: note: this verdict is of another trace\n", verdictPath)
		return nil
	case v.Outcome != tracepage.Failed:
		return nil
	}
	console.Printf(
		"VIOLATION: %s says that the run failed, for a reason that its trace and history do not show: %s\n",
		verdictPath, optext.Printable(v.Title))
	if v.Command != "" {
		console.Printf("to repeat the run: %s\n", optext.Printable(v.Command))
	}
	return console.ErrViolated
}

// NoteOtherRun prints a note if the headers of a trace and a history name different runs. That is
// no error, because clients may write their own history. The checkers report unreadable files.
func NoteOtherRun(tracePath, historyPath string) {
	h, err := linear.Read(bytes.NewReader(filekind.FirstLine(historyPath)), historyPath)
	if err != nil {
		return
	}
	r, err := trace.Read(bytes.NewReader(filekind.FirstLine(tracePath)), tracePath)
	if err != nil {
		return
	}
	var difference string
	switch t, command := r.Header(), h.Run["command"]; {
	case h.Seed != 0 && h.Seed != t.Seed: // a history that clients wrote has no seed
		difference = fmt.Sprintf("it has seed %d, and the trace has seed %d", h.Seed, t.Seed)
	case command != "" && t.Run["command"] != "" && command != t.Run["command"]:
		difference = fmt.Sprintf("it was written by %q, and the trace by %q", command, t.Run["command"])
	default:
		return
	}
	fmt.Fprintf(os.Stderr, "%s: note: this history seems to be of another run: %s\n", historyPath, difference)
}

// IsOfScenario reports whether check play has written a run without a trace to dir. Either of its
// two files shows that, so that damage to the other cannot turn the run into a mere history.
func IsOfScenario(dir string) bool {
	if summary := filepath.Join(dir, "summary.txt"); filekind.IsFile(summary) {
		if _, err := runs.ReadSavedResult(summary); err == nil {
			return true
		}
	}
	path := filepath.Join(dir, "history.ndjson")
	h, err := linear.Read(bytes.NewReader(filekind.FirstLine(path)), path)
	return err == nil && h.Run[playback.ScenarioKey] != ""
}

// RequireNoRuns fails if a directory of histories has the files of a run, which a check of the
// histories would ignore: a failed verdict without its trace, or a whole run in a subdirectory.
func RequireNoRuns(d *inputs.Directory) error {
	for _, in := range d.Inputs {
		if in.File("trace.ndjson") != "" || IsOfScenario(in.Dir) {
			return fmt.Errorf("%s: no verdict: %s has more than a history: verify that directory on its own, "+
				"and check the histories with '%s history'", d.Path, in.Dir, console.Program())
		}
		if in.File("verdict.json") != "" {
			if err := ReportSavedFailure(in.Dir); err != nil {
				return err
			}
		}
	}
	return nil
}

// UnjudgedError keeps check verify from passing a scenario whose responses could not be checked.
func UnjudgedError(name string) error {
	return fmt.Errorf("%s: no verdict: no other check has failed, but the responses are not checked", name)
}

// VerifyScenarioDir verifies the directory that check play writes for a scenario that injects a
// message. Such a run has no trace, and its history does not show all that can fail, so the verdict
// also rests on the saved summary.
func VerifyScenarioDir(dir string, timeout history.Timeout) error {
	summary := filepath.Join(dir, "summary.txt")
	saved, err := runs.ReadSavedResult(summary)
	if err != nil {
		return fmt.Errorf("%w; verify the scenario itself, because its history does not show every failure", err)
	}

	fmt.Fprintf(os.Stderr, "%s: the run cannot be validated, because it has no trace\n", dir)
	return console.RunChecks(
		func() error {
			if saved.WhyNoVerdict != "" {
				scenarios.NoteUnjudged(dir, optext.Printable(saved.WhyNoVerdict))
				return nil
			}
			return history.VerifyWithoutJournals(timeout, dir)
		},
		func() error {
			if saved.Failure == "" && saved.WhyNoVerdict != "" {
				return UnjudgedError(dir)
			} else if saved.Failure == "" {
				return nil
			}
			console.Printf("VIOLATION: %s says that the run failed: %s\nto repeat the run: %s\n",
				summary, optext.Printable(saved.Failure), optext.Printable(saved.Command))
			return console.ErrViolated
		},
	)
}
