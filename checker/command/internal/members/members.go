// Package members runs the full-node simulator, checks the traces and the responses of its runs,
// and reports a failure. It serves check run and check soak with the flag --members.
//
// An interruption is a fault at a chosen moment, such as during a checkpoint. A run with
// Options.Survey lists the possible interruptions, and is then repeated once for each.
package members

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/history"
	"multipaxos/checker/command/internal/journals"
	"multipaxos/checker/command/internal/traces"
	"multipaxos/checker/linear"
	"multipaxos/checker/linear/linearize"
	"multipaxos/checker/linear/tallycheck"
	"multipaxos/checker/refine"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/impl/member/fullsim"
	"multipaxos/internal/system/parallel"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/text/shell"
)

func init() { refine.Register(fullsim.Machine, fullsim.NewMachine) }

// Run simulates one cluster with its files in dir. It then repeats the run with an interruption, at
// most the given number of times.
func Run(ctx context.Context, o fullsim.Options, dir string, interruptions int) error {
	o.Survey = interruptions > 0
	result, err := runLogged(o, dir)
	if err != nil || !o.Survey {
		return err
	}
	var all fullsim.Enumeration
	all.Add(o, result)
	return runInterruptions(ctx, all.Runs(), interruptions, runtime.GOMAXPROCS(0))
}

// runLogged simulates one cluster with a log in dir, and validates its trace if it can have one.
func runLogged(o fullsim.Options, dir string) (result fullsim.Result, err error) {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return result, err
	}
	log, err := os.Create(filepath.Join(dir, "log.txt"))
	if err != nil {
		return result, err
	}
	o.Log = log
	if o.Traceable() {
		o.Journal = dir
	}
	result, err = fullsim.Run(o)
	if err := log.Close(); err != nil {
		return result, err
	}
	console.Printf(
		"%d responses in %v of virtual time, %d crashes; the longest time without a response was %v\nlog: %s\n",
		result.Answers, result.Time.Round(time.Millisecond), result.Crashes,
		result.Silence.Round(time.Millisecond), log.Name())
	var judged linearize.Count
	if err == nil {
		err = judgeResponses(o, result, &judged)
	}
	if v, ok := errors.AsType[*fullsim.Violation](err); ok {
		console.Printf("VIOLATION: %v\n", v)
		drawWrongResponse(console.Stdout, v, result, dir)
		return result, console.ErrViolated
	} else if err != nil {
		return result, err
	}
	console.Println(&judged)
	if o.Interruption.Kind != "" && !result.Interrupted {
		return result, notOfferedError(o.Interruption)
	}
	if result.CopyExcused {
		console.Println("the run ended early: an old copy did harm that its guarantee does not rule out")
	} else if result.Abandoned {
		console.Println("the run ended early: a diverged state could not be attributed to one node")
	}
	if o.Journal == "" {
		console.Println("no property is violated; a trace cannot express this run, so none was validated")
		return result, nil
	}
	trace := filepath.Join(dir, "trace.ndjson")
	if _, err := journals.Merge(dir, trace); err != nil {
		return result, err
	}
	return result, traces.Verify(trace)
}

// runInterruptions simulates at most limit of the interrupted runs, and stops when one fails.
func runInterruptions(ctx context.Context, runs []fullsim.Options, limit, workers int) error {
	count := min(limit, len(runs))
	done, err := forEachRun(ctx, "interruptions", workers, count, func(i int) error {
		result, err := fullsim.Run(runs[i])
		if err == nil {
			err = judgeResponses(runs[i], result, nil)
		}
		if err != nil {
			return fmt.Errorf("seed %d, with a %v: %w", runs[i].Seed, runs[i].Interruption, err)
		}
		return nil
	})
	switch {
	case err != nil && err == ctx.Err():
		return fmt.Errorf("stopped after %d of %d interruptions", done, count)
	case err != nil:
		return reportFailed(ctx, err)
	}
	console.Printf("all %d interrupted runs passed; %d interruptions are possible\n", count, len(runs))
	return nil
}

// forEachRun is parallel.For with a progress bar. It returns how many runs have passed.
func forEachRun(ctx context.Context, name string, workers, count int, run func(i int) error) (done int, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // runs allocate much and keep little
	bar := progress.New(name, count)
	defer bar.End()

	var drawing sync.Mutex
	err = parallel.For(ctx, workers, count, func(_, i int) error {
		if err := run(i); err != nil {
			return err
		}
		drawing.Lock()
		defer drawing.Unlock()
		done++
		bar.Set(done)
		return nil
	})
	return done, err
}

// runAndValidate is fullsim.Run followed by trace validation.
func runAndValidate(o fullsim.Options) (result fullsim.Result, err error) {
	if o.Journal, err = os.MkdirTemp("", "members-"); err != nil {
		return result, err
	}
	defer os.RemoveAll(o.Journal)
	if result, err = fullsim.Run(o); err != nil {
		return result, err
	}
	return result, validateJournals(o)
}

// An invalidTrace is a run with a step that the specification does not allow.
type invalidTrace struct {
	options fullsim.Options
	error
}

// validateJournals compares each step of a run with the specification.
func validateJournals(o fullsim.Options) error {
	path := filepath.Join(o.Journal, "trace.ndjson")
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	merged, err := journalmerge.Dir(o.Journal, file, journalmerge.Options{})
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	validated, err := refine.File(path)
	switch {
	case err != nil:
		return err
	case merged.Wrong != nil:
		return &invalidTrace{o, merged.Wrong}
	case validated.Verdict != nil:
		return &invalidTrace{o, validated.Verdict}
	case validated.Violation != nil:
		return &invalidTrace{o, validated.Violation}
	}
	return nil
}

// judgeResponses has Porcupine check a run that has passed. The simulator's own oracles should have
// noticed a wrong response, so this checks them too.
func judgeResponses(o fullsim.Options, result fullsim.Result, count *linearize.Count) error {
	_, report, err := firstWrongHistory(result, count)
	if report == nil {
		return err
	}
	o.Log, o.Journal = nil, ""
	return &fullsim.Violation{Property: "Linearizable", Clause: "Linearizable", Detail: report.String(),
		At: result.Time, Options: o}
}

// firstWrongHistory returns the first history of a run that is not linearizable, with its report.
// It skips an abandoned run, for which no guarantee holds.
func firstWrongHistory(result fullsim.Result, count *linearize.Count) (*linear.History, *linear.Report, error) {
	if result.Abandoned {
		return nil, nil, nil
	}
	return tallycheck.FirstWrong(result.Responses, count)
}

// reportFailed shrinks a failure, and prints the command that repeats it. If ctx ends, the
// command is that of the smallest run so far.
func reportFailed(ctx context.Context, err error) error {
	v, invalid := new(fullsim.Violation), new(invalidTrace)
	switch {
	case errors.As(err, &v):
		fmt.Fprintln(os.Stderr, strings.TrimSpace(err.Error()))
		small := v
		_ = progress.During("shrinking", func() error { small = fullsim.Shrink(ctx, v, 200); return nil })
		fmt.Fprintf(os.Stderr, "shrunk: %v\n", small)
		if again := small.Options; ctx.Err() == nil {
			again.Journal = "" // Its directory is gone.
			result, _ := fullsim.Run(again)
			dir := filepath.Join(console.OutDir, fmt.Sprint("members-", again.Seed))
			drawWrongResponse(os.Stderr, small, result, dir)
		}
		fmt.Fprintf(os.Stderr, "reproduce it with\n  %s\n", repeatCommand(small.Options))
	case errors.As(err, &invalid):
		fmt.Fprintf(os.Stderr, "%v\nreproduce it with\n  %s\n", err, repeatCommand(invalid.options))
	default:
		return err
	}
	return console.ErrViolated
}

func repeatCommand(o fullsim.Options) string {
	return console.Program() + " run --members --options " + shell.Quote(o.String())
}

// drawWrongResponse writes Porcupine's page into dir, if a client of a failed run got a wrong
// response.
func drawWrongResponse(w io.Writer, v *fullsim.Violation, result fullsim.Result, dir string) {
	if h, report, _ := firstWrongHistory(result, nil); report != nil {
		failure, _, _ := strings.Cut(v.Error(), "\n")
		const legend = "The state machine counts commands. A response has that count, and the name of the call."
		story := linear.Story{Failure: failure, Cause: legend, Command: repeatCommand(v.Options)}
		history.Draw(w, h, report, story, dir)
	}
}

// notOfferedError is the error for a run that has passed, but that the interruption never struck.
func notOfferedError(i fullsim.Interruption) error {
	err := fmt.Errorf("run: no property is violated, but the run offers no %v", i)
	if i.Kind == "file-error" {
		return fmt.Errorf("%w: like a seed, a call path belongs to one build; "+
			"use the build that printed it, or search again with --interruptions", err)
	}
	return err
}
