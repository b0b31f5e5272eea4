package command

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/cli/clinote"
	"multipaxos/internal/cli/flags"
	"multipaxos/internal/system/ospath"
)

func pageCommand() *cli.Command {
	return &cli.Command{
		Name:      "page",
		Usage:     "write the trace page of a run, which shows it event by event in a browser",
		ArgsUsage: "TRACE|RUN|DIR",
		Description: "TRACE is the trace of a simulated or real cluster; a history.ndjson beside it is shown, too. RUN is a saved\n" +
			"run or a schedule, which is replayed and also gets a Porcupine page. DIR stands for its trace.ndjson, or else\n" +
			"for all its saved runs.\n" +
			"Pages are written beside their input, and those of a scenario in " + scenarioOutDir + "/NAME. The pages\n" +
			"that the gallery keeps under version control stay as they are; a new trace page of such a run is in " +
			outDir + ".",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "o", Usage: "write the page to this `FILE`"},
			&flags.Uint64{Name: "event", Usage: "for a very long trace, show the part around this event"},
		},
		Action: interruptible(onFile(func(ctx context.Context, c *cli.Command, path string) error {
			runs, err := runsAt(path)
			if err != nil {
				return err
			}
			if out := c.String("o"); out != "" && len(runs) > 1 {
				return fmt.Errorf("page: -o requires one run, but %s has %d", path, len(runs))
			}
			for _, run := range runs {
				if err := writePage(ctx, c, run); err != nil {
					return err
				}
			}
			return nil
		})),
	}
}

// runsAt returns the path, or the runs in it if it is a directory.
func runsAt(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{path}, nil
	}
	if file := filepath.Join(path, "trace.ndjson"); isFile(file) {
		return []string{file}, nil
	}
	runs, err := ospath.Glob(path, "*.txtar")
	if err == nil && len(runs) == 0 {
		err = fmt.Errorf("%s has neither a trace.ndjson nor saved runs (.txtar)", path)
	}
	return runs, err
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func writePage(ctx context.Context, c *cli.Command, run string) error {
	if sameFile(c.String("o"), run) {
		return fmt.Errorf("page: -o %s would overwrite the input", c.String("o"))
	}
	if isScenario(run) {
		played, err := playScenario(ctx, io.Discard, run, "")
		if err != nil {
			return err
		}
		if err := played.save(scenarioOut(run), played.command()); err != nil {
			return err
		}
		if played.unvalidated != nil {
			return fmt.Errorf("%w; its Porcupine page is %s", played.unvalidated, played.files.HTML)
		}
		run = played.files.Trace
	}
	dir, name := filepath.Split(run)
	out := strings.TrimSuffix(name, filepath.Ext(name)) + ".html"
	if name == "trace.ndjson" {
		out = "page.html"
	}
	if c.String("o") == "" && savedrun.IsKeptByGallery(filepath.Join(dir, out)) {
		dir = filepath.Join(dir, "out")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	out = cmp.Or(c.String("o"), filepath.Join(dir, out))
	if sameFile(out, run) {
		return fmt.Errorf("page: -o %s would overwrite the input", out)
	}
	kind, err := requireKind(run, filekind.Trace, filekind.ChangedTrace, filekind.FiledRun, filekind.Schedule)
	if err != nil {
		return err
	}
	is, err := isSavedRun(run)
	switch {
	case err != nil:
	case kind == filekind.Schedule:
		err = drawScheduleFile(run, out)
	case is:
		err = drawSavedRun(ctx, run, out)
	default:
		err = writeTracePage(run, out, c.Uint64("event"))
		if err == nil {
			clinote.NoEffect(c, fmt.Sprintf("unless the trace is too long for one page; to open the page at that event, "+
				"add #event=%d to its address", c.Uint64("event")), "event")
		}
	}
	if err == nil {
		fmt.Fprintf(stdout, "open %s in a browser\n", out)
	}
	return err
}

// isSavedRun recognizes a saved run. A trace begins with a brace.
func isSavedRun(path string) (bool, error) {
	file, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer file.Close()
	begin := make([]byte, 1)
	_, err = io.ReadFull(file, begin)
	return err == nil && begin[0] != '{', nil
}

// writeTracePage writes the page of a trace. It reuses the verdict beside the trace if that belongs
// to it, and otherwise verifies the trace.
func writeTracePage(path, out string, event uint64) error {
	beside := func(name string) string {
		if file := filepath.Join(filepath.Dir(path), name); isFile(file) {
			return file
		}
		return ""
	}
	run := tracepage.Run{Trace: path, Event: event}
	if filepath.Base(path) == "trace.ndjson" {
		run.History = beside("history.ndjson")
		noteOtherRun(path, run.History)
	}
	var err error
	if run.Verdict, err = tracepage.ReadVerdict(filepath.Join(filepath.Dir(path), "verdict.json")); err != nil ||
		!run.Verdict.IsOf(path) {
		if run.Verdict, err = tracepage.Judge(path, run.History); err != nil {
			return err
		}
	}
	linked := filepath.Join(filepath.Dir(out), "history.html") // where a link of the page leads
	if drawing := beside("history.html"); sameFile(drawing, linked) && run.History != "" {
		run.Links = tracepage.Operations(drawing)
	}
	return tracepage.Write(out, run)
}

// drawSavedRun writes the page of a saved run.
func drawSavedRun(ctx context.Context, path, out string) error {
	const notReproduced = "%s was not reproduced; the page shows the run as it is now\n"
	f, err := savedrun.Read(path)
	if err != nil {
		return err
	}
	if isOutdated(f, f.Bug == "") {
		return outdatedError(f, path) // the page would show another run
	}
	if f.Bug == "" {
		r, err := f.Replay()
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if len(r.Differences) > 0 {
			fmt.Fprintf(stdout, notReproduced, path)
		}
		return r.Rerun.Draw(out, path)
	}
	cmd, err := mutantProgram.command(ctx, f.Bug, "replay", "--here", "--page", out, path)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	text, err := cmd.CombinedOutput()
	if exit := new(exec.ExitError); errors.As(err, &exit) && exit.ExitCode() == 1 {
		fmt.Fprintf(stdout, notReproduced, path)
		return nil
	} else if err != nil {
		return fmt.Errorf("%s: %w: %s", path, err, bytes.TrimSpace(text))
	}
	return nil
}
