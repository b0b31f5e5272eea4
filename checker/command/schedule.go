package command

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/fuzz/episode/fuzzinput"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/triage"
	"multipaxos/impl/trace"
	"multipaxos/internal/cli/clinote"
	"multipaxos/internal/text/shell"
)

func scheduleCommand() *cli.Command {
	return &cli.Command{
		Name:      "schedule",
		Usage:     "run a schedule that 'search' printed, and check it",
		ArgsUsage: "FILE",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "explain", Usage: "print the schedule, with the event that each scheduling choice selects"},
			&cli.BoolFlag{Name: "shrink", Usage: "if it fails, shrink it, and save a report in histories/out"},
		},
		Action: interruptible(onFile(func(ctx context.Context, c *cli.Command, name string) error {
			kind, err := requireKind(name, filekind.Schedule, filekind.FiledRun)
			if err != nil {
				return err
			}
			if kind != filekind.FiledRun {
				return replaySchedule(ctx, c, name)
			}
			f, err := savedrun.Read(name)
			if err != nil {
				return err
			}
			if err := runSchedule(ctx, c, f.Repro); err != nil || !isOutdated(f, f.Bug == "") {
				return err
			}
			return outdatedError(f, name)
		})),
	}
}

// replaySchedule runs the schedule in a file.
func replaySchedule(ctx context.Context, c *cli.Command, path string) error {
	r, err := runs.ReadRepro(path)
	if err != nil {
		return err
	}
	verdict := runSchedule(ctx, c, r)
	if out := c.String("out"); out != "" && errors.As(verdict, new(*runs.Stalled)) {
		_, err := saveReplayed(r, path, out) // which stalls again, and keeps the events so far
		return cmp.Or(err, omitScenario(out, path, errors.New("a step has not returned")), verdict)
	}
	if verdict != nil && !errors.Is(verdict, errViolated) {
		return verdict
	}

	if r.Schedule != nil {
		err = noteIdleActs(path, *r.Schedule)
	}
	if err == nil {
		err = writeScheduleFiles(c, r, path)
	}
	return keepVerdict(c, verdict, err)
}

const fuzzSchedule = "FuzzSchedule"

// replayFuzzInput runs an input of FuzzSchedule, up to the first of its runs that fails.
func replayFuzzInput(ctx context.Context, c *cli.Command, path string) error {
	input, err := runs.ReadInput(path)
	if err != nil {
		return err
	}
	var r runs.Repro
	var verdict error
	for _, single := range fuzzinput.Expand(input) {
		decoded := fuzzinput.Decode(single)
		err := decoded.Run(func(o *runs.Outcome) {
			if verdict == nil {
				fmt.Fprintf(stdout, "# %s is, for %s, %s\n", path, fuzzSchedule, decoded.Kind)
				r, verdict = reportFuzzRun(ctx, c, o)
			}
		})
		if verdict = cmp.Or(verdict, err); verdict != nil {
			break
		}
	}
	if verdict != nil && !errors.Is(verdict, errViolated) {
		return verdict
	}
	return keepVerdict(c, verdict, writeScheduleFiles(c, r, path))
}

// reportFuzzRun reports a run of an input as a schedule. Most walks skip the recovery at the end of
// their schedule, so a run that has passed is repeated: the verdict must be that of the files.
func reportFuzzRun(ctx context.Context, c *cli.Command, o *runs.Outcome) (runs.Repro, error) {
	r, err := triage.ReproOf(o)
	if err == nil && o.Failure() == "" {
		o, err = r.Run(nil)
	}
	if err == nil && c.Bool("explain") {
		err = printLadder(r) // the acts of a short input end before most of its run
	}
	if err != nil {
		return r, err
	}
	return r, reportSchedule(ctx, c, r, o)
}

// printLadder draws a whole run as a sequence diagram.
func printLadder(r runs.Repro) error {
	var text bytes.Buffer
	if _, err := r.Run(&text); err != nil {
		return err
	}
	events, err := trace.Read(&text, "trace.ndjson")
	if err != nil {
		return err
	}
	return trace.Ladder(stdout, events, trace.Options{})
}

// keepVerdict lets a violation decide the exit code, even if its files could not be written.
func keepVerdict(c *cli.Command, verdict, unsaved error) error {
	if unsaved != nil && verdict != nil {
		clinote.Printf(c, "not saved: %v", unsaved)
	}
	return cmp.Or(verdict, unsaved)
}

// writeScheduleFiles writes what --out and --page ask for. It lists the files on standard error,
// because scripts take the last line of the output for the verdict.
func writeScheduleFiles(c *cli.Command, r runs.Repro, path string) error {
	if out := c.String("out"); out != "" {
		files, err := saveReplayed(r, path, out)
		if err != nil {
			return err
		}
		fmt.Fprintln(os.Stderr, files.Table(program()))
		if err := writeScenario(files, path); err != nil {
			return err
		}
	}
	if page := c.String("page"); page != "" {
		return drawSchedule(r, path, page)
	}
	return nil
}

// saveReplayed writes the files of the run at path to dir, with the command that repeats the run.
func saveReplayed(r runs.Repro, path, dir string) (runs.Files, error) {
	r.RepeatCommand = program() + " replay " + shell.Quote(path)
	return r.Save(dir)
}

// drawScheduleFile runs the schedule in a file, and writes its pages.
func drawScheduleFile(path, page string) error {
	r, err := runs.ReadRepro(path)
	if err != nil {
		return err
	}
	return drawSchedule(r, path, page)
}

func drawSchedule(r runs.Repro, path, page string) error {
	if sameFile(page, path) {
		return fmt.Errorf("the page %s would overwrite the schedule", page)
	}
	f, err := savedrun.New("the schedule "+filepath.Base(path), "", "", r)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return f.Draw(page, path)
}

func runSchedule(ctx context.Context, c *cli.Command, r runs.Repro) error {
	if c.Bool("shrink") && r.Schedule == nil {
		return errors.New("--shrink requires a schedule, but this run is a list of choices")
	}
	outcome, err := r.Run(nil)
	if err != nil {
		return err
	}
	return reportSchedule(ctx, c, r, outcome)
}

// reportSchedule prints the outcome of a run, and follows --explain and --shrink.
func reportSchedule(ctx context.Context, c *cli.Command, r runs.Repro, outcome *runs.Outcome) error {
	if c.Bool("explain") {
		text, err := r.Text()
		if err != nil {
			return err
		}
		fmt.Fprint(stdout, text)
	}
	fmt.Fprintf(stdout, "%s\n%s\n", outcome.Summary(), outcome.Verdict())
	switch {
	case outcome.Failure() == "":
		clinote.NoEffect(c, "on a schedule that passes", "shrink")
		return nil
	case !c.Bool("shrink"):
		return errViolated
	case r.Schedule == nil:
		return reportSeed(ctx, outcome, "")
	}
	return reportFailure(ctx, triage.Schedule(*r.Schedule, outcome, "found by a search"))
}
