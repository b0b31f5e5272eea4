package command

// This file has check verify, which recognizes its input once, and picks the checks for its kind.

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/history"
	"multipaxos/checker/command/internal/journals"
	"multipaxos/checker/command/internal/runfiles"
	"multipaxos/checker/command/internal/scenarios"
	"multipaxos/checker/command/internal/schedules"
	"multipaxos/checker/command/internal/traces"
	"multipaxos/checker/command/internal/twoversions"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/system/ospath"
	"multipaxos/internal/text/shell"
)

func verifyCommand() *cli.Command {
	return &cli.Command{
		Name: "verify",
		Usage: "verify a trace, a history, a scenario, a saved run, an input of the fuzzer, " +
			"or the journals of a real cluster",
		ArgsUsage: "FILE|DIR",
		Flags:     append(tlcFlags(), historyFlags()...),
		Description: `The command detects the kind of input from its content. A saved run counts as a violation if it
fails on the real protocol, without an injected bug. A run's directory counts as a violation if
its verdict.json records a failure.

To verify a real cluster, collect the journals of all nodes in DIR. Add the clients'
history.ndjson if you have one; otherwise the command writes the calls in the journals to
DIR/recorded-history.ndjson. The command merges the journals into DIR/trace.ndjson. Each event
must be a step of the specification, and the responses in the journals and in history.ndjson must
be linearizable.

Stop the nodes first. A node locks its journal, and the exit code is 2 while it holds that lock. A
copy of the journal, or a file system without locks, cannot show that the node still runs.

The command passes without checking responses only if the state machine has no model, if the run
has no calls, or if there is only a trace. It then prints "responses are not checked".

A node's journal is limited to 1 GiB per process. A node whose state is in a database cannot write
a journal.

The command recomputes each node's state from its journal, so it cannot see whether the real
states have diverged. The line "checksums" of the report covers that: it shows the result of the
nodes' own comparisons of their states. A short run may end before the first comparison.

Journals are written without fsync, so a power failure can cut off their ends. The command then
verifies the recorded part. If that part has no violation, but shows that the run went on, the
exit code is 2. The report says how many bytes of an incomplete last block it has ignored.

If the format of the nodes' messages changed during the run, the journals do not form one trace. The
command then checks that each slot was decided once, by a majority in one ballot, and needs
history.ndjson for the responses. After a power failure, it may report a false violation, because
the votes at the end of a journal are missing.`,
		Action: onFile(identifying(verifyAny)),
	}
}

// verifyAny verifies a file or directory of any kind.
func verifyAny(ctx context.Context, c *cli.Command, in filekind.Input) error {
	var verify func(context.Context, *cli.Command, filekind.Input) error
	var flags []string // those that apply to the kind
	switch in.Kind {
	case filekind.Trace:
		verify, flags = verifyTraceFile, tlcFlagNames
	case filekind.Run:
		verify, flags = verifyRun, append(tlcFlagNames, "timeout")
	case filekind.Journals:
		verify, flags = verifyJournals, append(tlcFlagNames, "timeout")
	case filekind.History, filekind.OtherHistory, filekind.HistoryFolder, filekind.Histories:
		verify = verifyHistories
		for _, flag := range historyFlags() {
			flags = append(flags, flag.Names()...)
		}
	case filekind.Schedule:
		verify, flags = verifySchedule, tlcFlagNames
	case filekind.Behaviour, filekind.FuzzInput:
		verify = verifySchedule
	case filekind.SavedRun:
		verify = verifySavedRun
	case filekind.Scenario:
		verify, flags = verifyScenario, tlcFlagNames
	default:
		return in.WrongKind()
	}
	if err := onlyFlags(c, flags, "on "+string(in.Kind)); err != nil {
		return err
	}
	if in.Kind == filekind.Run || in.Kind == filekind.Journals {
		return in.NoteUnreadIfPassed(verify(ctx, c, in))
	}
	return verify(ctx, c, in)
}

var tlcFlagNames = []string{"tlc", "dir", "workers", "properties", "segment"}

func verifyTraceFile(ctx context.Context, c *cli.Command, in filekind.Input) error {
	return console.RunChecks(
		func() error { return traces.Verify(in.Path) },
		func() error {
			console.Println("history: none, so responses are not checked: the input is a trace alone")
			return verifyWithTLC(ctx, c, in.Path, 0)
		},
	)
}

func verifyJournals(ctx context.Context, c *cli.Command, in filekind.Input) error {
	_, err := verifyRealCluster(ctx, c, in.Path, 0)
	return err
}

// verifyRun verifies the trace in a directory, and the history beside it.
func verifyRun(ctx context.Context, c *cli.Command, in filekind.Input) error {
	dir, path := in.Path, ospath.Join(in.Path, "trace.ndjson")
	runfiles.NoteOtherRun(path, filepath.Join(dir, "history.ndjson"))
	return console.RunChecks(
		func() error {
			if err := console.RunChecks(
				func() error { return traces.Verify(path) },
				func() error { return history.VerifyWithoutJournals(historyTimeout(c), dir) },
			); err != nil {
				return err
			}
			return runfiles.ReportSavedFailure(dir)
		},
		func() error { return verifyWithTLC(ctx, c, path, 0) },
	)
}

// verifyRealCluster runs all checkers on the files of a real cluster. TLC checks the first to
// events, or all if to is 0.
func verifyRealCluster(ctx context.Context, c *cli.Command, dir string, to uint64) (journalmerge.Result, error) {
	check := journals.Check{Command: c.Name, Dir: dir, Timeout: historyTimeout(c)}
	mixed, err := twoversions.Is(dir)
	switch {
	case err != nil:
	case !mixed:
		return check.Verify(ctx, func(trace string) error { return verifyWithTLC(ctx, c, trace, to) })
	case c.IsSet("properties"):
		err = fmt.Errorf("%s: --properties needs one trace, but the nodes ran different releases", dir)
	default:
		err = check.VerifyMixed(ctx)
	}
	return journalmerge.Result{}, err
}

// verifySchedule replays a file. With --tlc or --properties, which only a schedule takes, TLC also
// checks the new trace.
func verifySchedule(ctx context.Context, c *cli.Command, in filekind.Input) error {
	if !wantsTLC(c) {
		if err := onlyFlags(c, nil, "on a schedule without --tlc"); err != nil {
			return err
		}
		traces.NoteUnevaluated()
		return replayInput(ctx, c, in)
	}
	tracePath, err := new(runfiles.Loader).ScheduleTrace(in.Path)
	if err != nil {
		return err
	}
	return console.RunChecks(
		func() error { return replayInput(ctx, c, in) },
		func() error { return verifyWithTLC(ctx, c, tracePath, 0) },
	)
}

// verifySavedRun replays a saved run. For check replay, it is a success that the failure recurs.
// Here that holds only for a failure that a mutant has planted.
func verifySavedRun(ctx context.Context, c *cli.Command, in filekind.Input) error {
	traces.NoteUnevaluated()
	f, err := savedrun.Read(in.Path)
	if err == nil {
		err = replaySaved(ctx, c, f, in.Path)
	}
	if err == nil && f.Bug == "" && f.Failure != "" {
		console.Println("VIOLATION: the run fails without a mutant")
		return console.ErrViolated
	}
	return err
}

// verifyScenario is check play with a verdict in words, and with TLC if a flag asks for that.
func verifyScenario(ctx context.Context, c *cli.Command, in filekind.Input) error {
	out := io.Writer(console.Stdout)
	if wantsTLC(c) {
		out = io.Discard
	} else if err := onlyFlags(c, nil, "on a scenario without --tlc"); err != nil {
		return err
	}
	r, err := scenarios.Play(ctx, out, in.Path, "")
	switch {
	case err != nil:
		return err
	case r.Verdict != nil:
		return r.Report(console.Notes{Command: c}, schedules.ScenarioDir(in.Path),
			console.Program()+" verify "+shell.Quote(in.Path))
	case wantsTLC(c) && r.Unvalidated != nil:
		return r.Unvalidated
	case wantsTLC(c):
		return runfiles.Check(func(l *runfiles.Loader) error {
			if err := l.WriteFiles(r); err != nil {
				return err
			}
			return verifyWithTLC(ctx, c, r.Files.Trace, 0)
		})
	case r.Unjudged != "":
		fmt.Fprintln(os.Stderr, r.Unvalidated)
		return runfiles.UnjudgedError(r.Name)
	case r.Unvalidated != nil:
		fmt.Fprintf(os.Stderr, "%v\n%s: passed: every line holds, and no rule is broken\n", r.Unvalidated, r.Name)
	default:
		fmt.Fprintf(os.Stderr, "%s: passed: every line holds, no rule is broken, and each event is a step of the "+
			"specification\n", r.Name)
	}
	return nil
}

// verifyHistories verifies a history, or a directory that has histories and no trace.
func verifyHistories(ctx context.Context, c *cli.Command, in filekind.Input) error {
	if in.Kind != filekind.HistoryFolder || !runfiles.IsOfScenario(in.Path) {
		return console.UntilCanceled(ctx, c.Name, func() error {
			err := verifyHistory(ctx, c, in)
			if err == nil && in.Dir != nil {
				return runfiles.RequireNoRuns(in.Dir)
			}
			return err
		})
	}
	if err := onlyFlags(c, []string{"timeout"}, "on the run of a scenario"); err != nil {
		return err
	}
	return in.NoteUnreadIfPassed(runfiles.VerifyScenarioDir(in.Path, historyTimeout(c)))
}
