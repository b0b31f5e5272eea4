// Package pages writes the trace page of a run, and the link that opens a saved run in
// the playground.
package pages

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/mutants"
	"multipaxos/checker/command/internal/runfiles"
	"multipaxos/checker/command/internal/scenarios"
	"multipaxos/checker/command/internal/schedules"
	"multipaxos/checker/playground/limits"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/system/childproc"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
)

// RunsAt returns the path, or the runs in it if it is a directory.
func RunsAt(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{path}, nil
	}
	if file := filepath.Join(path, "trace.ndjson"); filekind.IsFile(file) {
		return []string{file}, nil
	}
	runs, err := filekind.SavedRunsIn(path)
	if err != nil {
		return nil, err
	}
	if len(runs) == 0 {
		return nil, fmt.Errorf("%s has neither a trace.ndjson nor saved runs (.txtar)", path)
	}
	return runs, nil
}

// Prepare returns the input from which the page of a run is drawn, and the page's file, which is
// out unless that is "". It plays a scenario, and returns its trace.
func Prepare(ctx context.Context, run, out string) (in filekind.Input, page string, err error) {
	if filekind.SameFile(out, run) {
		return in, "", fmt.Errorf("page: -o %s would overwrite the input", out)
	}
	if in, err = filekind.Identify(run); err != nil {
		return in, "", err
	}
	if in.Kind == filekind.Scenario {
		if in, err = playToTrace(ctx, run); err != nil {
			return in, "", err
		}
	}
	page = out
	if page == "" {
		page = defaultPage(in.Path)
		if err := os.MkdirAll(filepath.Dir(page), 0o755); err != nil {
			return in, "", err
		}
	}
	if filekind.SameFile(page, in.Path) {
		return in, "", fmt.Errorf("page: -o %s would overwrite the input", page)
	}
	return in, page, in.Require(filekind.Trace, filekind.ChangedTrace, filekind.SavedRun, filekind.Schedule)
}

// playToTrace plays a scenario, saves its run, and returns the trace.
func playToTrace(ctx context.Context, path string) (trace filekind.Input, err error) {
	played, err := scenarios.Play(ctx, io.Discard, path, "")
	if err != nil {
		return trace, err
	}
	if err := played.Save(schedules.ScenarioDir(path), played.Command()); err != nil {
		return trace, err
	}
	if played.Unvalidated != nil {
		return trace, fmt.Errorf("%w; its Porcupine page is %s", played.Unvalidated, played.Files.HTML)
	}
	return filekind.Input{Path: played.Files.Trace, Kind: filekind.Trace}, nil
}

// defaultPage returns the file for the page of an input. It lies beside the input, unless that is
// in the gallery.
func defaultPage(input string) string {
	dir, name := filepath.Split(input)
	page := strings.TrimSuffix(name, filepath.Ext(name)) + ".html"
	if name == "trace.ndjson" {
		page = "page.html"
	}
	return savedrun.PlacePage(dir, page)
}

// IsSavedRun reports whether the input is a saved run. A file of an unknown kind counts as a
// damaged one, unless it begins with a brace like a trace.
func IsSavedRun(in filekind.Input) bool {
	if in.Kind != filekind.Unknown {
		return in.Kind == filekind.SavedRun
	}
	return !bytes.HasPrefix(filekind.FirstLine(in.Path), []byte("{"))
}

// DrawTrace writes the page of a trace. It reuses the verdict beside the trace if that belongs
// to it, and otherwise verifies the trace.
func DrawTrace(path, out string, event uint64) error {
	beside := func(name string) string {
		if file := filepath.Join(filepath.Dir(path), name); filekind.IsFile(file) {
			return file
		}
		return ""
	}
	run := tracepage.Run{Trace: path, Event: event}
	if filepath.Base(path) == "trace.ndjson" {
		run.History = beside("history.ndjson")
		runfiles.NoteOtherRun(path, run.History)
	}
	var err error
	if run.Verdict, err = tracepage.ReadVerdict(filepath.Join(filepath.Dir(path), "verdict.json")); err != nil ||
		!run.Verdict.IsOf(path) {
		if run.Verdict, err = tracepage.Judge(path, run.History); err != nil {
			return err
		}
	}
	linked := filepath.Join(filepath.Dir(out), "history.html") // where a link of the page leads
	if drawing := beside("history.html"); filekind.SameFile(drawing, linked) && run.History != "" {
		run.Links = tracepage.Operations(drawing)
	}
	return tracepage.Write(out, run)
}

// DrawSchedule runs the schedule in a file, and writes its pages.
func DrawSchedule(path, page string) error {
	r, err := runs.ReadRun(path)
	if err != nil {
		return err
	}
	return schedules.Draw(r, path, page)
}

// DrawSavedRun writes the page of a saved run.
func DrawSavedRun(ctx context.Context, path, out string) error {
	const notReproduced = "%s was not reproduced; the page shows the run as it is now\n"
	f, err := savedrun.Read(path)
	if err != nil {
		return err
	}
	if schedules.IsOutdated(f, f.Bug == "") {
		return schedules.OutdatedError(f, path) // the page would show another run
	}
	if f.Bug == "" {
		r, err := f.Replay()
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if len(r.Differences) > 0 {
			console.Printf(notReproduced, path)
		}
		return r.Rerun.Draw(out, path)
	}
	cmd, err := mutants.Builds.Command(ctx, f.Bug, "replay", "--here", "--page", out, path)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	text, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 {
		console.Printf(notReproduced, path)
		return nil
	} else if err != nil {
		return fmt.Errorf("%s: %w: %s", path, err, bytes.TrimSpace(text))
	}
	return nil
}

// SavedRunLink returns the fragment of the playground's URL that opens a saved run. A replay with a
// mutant may write its files to dir.
func SavedRunLink(ctx context.Context, path, dir string) (string, error) {
	f, err := savedrun.Read(path)
	if err != nil {
		return "", err
	}
	if schedules.IsOutdated(f, f.Bug == "") {
		return "", schedules.OutdatedError(f, path)
	}
	unplayable := func(reason error) error {
		return fmt.Errorf("%s: cannot be played: %w; '%s page %s' writes its trace page, %s",
			path, reason, console.Program(), shell.Quote(path), defaultPage(path))
	}
	if f.TraceLines > limits.Moves {
		return "", unplayable(fmt.Errorf("it has more than %d steps", limits.Moves))
	}
	if strings.Count(f.Trace, "\n") < f.TraceLines {
		if f.Trace, err = recordWholeTrace(ctx, f, path, dir); err != nil {
			return "", fmt.Errorf("%s: %w", path, err)
		}
	}

	fragment, err := f.PlaygroundLink(path)
	if err != nil {
		return "", unplayable(err)
	}
	return fragment, nil
}

// recordWholeTrace replays a run of which the file has only the first events.
func recordWholeTrace(ctx context.Context, f *savedrun.File, path, dir string) (string, error) {
	if f.Bug == "" {
		var text strings.Builder
		_, err := f.Run.Do(&text)
		return text.String(), err
	}
	cmd, err := mutants.Builds.Command(ctx, f.Bug, "replay", "--here", "--out", dir, path)
	if err != nil {
		return "", err
	}
	if log, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("replay: %w %s", err, childproc.LastLine(log))
	}
	return textfile.Read(filepath.Join(dir, "trace.ndjson"))
}
