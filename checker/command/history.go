package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear"
	"multipaxos/checker/linear/histories"
	"multipaxos/internal/cli/clinote"
	"multipaxos/internal/cli/flags"
	"multipaxos/internal/system/usage"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/text/shell"
)

func historyCommand() *cli.Command {
	return &cli.Command{
		Name:      "history",
		Usage:     "check whether a history of client operations is linearizable",
		ArgsUsage: "FILE...|DIR",
		Description: "Reads operations with a call time and a return time, from any number of files; dumps of porcupine.Operation;\n" +
			"Jepsen and Knossos histories (EDN, JSON, lines or logs); reports of etcd's robustness tests; this project's histories,\n" +
			"scenarios and saved runs; and the directory of a run or of a whole Jepsen store. " +
			"See docs/other-systems/histories.md.\n" +
			"To write a history of this project's bank, copy " + bankHistory + ". --model bank is Jepsen's.\n" +
			"Exit codes: 0 linearizable, 1 violation, 2 no verdict: invalid input, an unknown field, an unstated assumption,\n" +
			"no successful read after a write, or the search gave up.\n" +
			"By default, one search may do about five seconds' worth of work. Finding the verdict, explaining it and drawing\n" +
			"the page may each do about a minute's worth, for each way in which the file can be interpreted.\n" +
			"--timeout limits all work on one history, including parsing the file.",
		Flags: historyFlags(),
		Action: interruptible(func(ctx context.Context, c *cli.Command) error {
			if c.Args().Len() > 1 {
				return verifyFiles(c, c.Args().Slice())
			}
			return onFile(verifyHistory)(ctx, c)
		}),
	}
}

// historyFlags returns the flags of 'check history', which 'check verify' has too.
func historyFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "model", Usage: histories.ModelNames() + "; by default, the strictest that has all operations"},
		&cli.StringFlag{Name: "initial", Usage: "the initial state: a value such as 0, or a map such as '{x 0 y 1}'"},
		&cli.StringFlag{Name: "returns",
			Usage: "what writes return: new, old or version; or for each operation, as in append=old,put=version"},
		&cli.StringFlag{Name: "order", Usage: "file or time: which of them gives the real-time order of events"},
		&cli.StringFlag{Name: "ops",
			Usage: "what Op means in a dump of porcupine.Operation, as in 0=put,1=get,2=delete"},
		&cli.StringFlag{Name: "errors",
			Usage: "what errors say about the state: missing, exists, refused or nothing, as in 'not found=missing'"},
		&cli.StringFlag{Name: "omitted",
			Usage: "what an absent field means: true or false for a conditional write, nil or zero for a value"},
		&cli.StringFlag{Name: "unused", Usage: "which fields mean nothing if always zero: value, result, value,result or none"},
		&cli.StringFlag{Name: "layout", Usage: "clients or runs: what the subdirectories of a directory hold"},
		&cli.StringSliceFlag{Name: "ignore", Usage: "a `FIELD` that does not change what an operation means"},
		&cli.BoolFlag{Name: "partial",
			Usage: "give a verdict although the history has parts that the checker cannot check, or no successful read"},
		&cli.StringFlag{Name: "html", Usage: "write Porcupine's visualization to this file"},
		historyTimeoutFlag(),
	}
}

func historyTimeoutFlag() cli.Flag {
	return &flags.Duration{Name: "timeout", Value: time.Minute, DefaultText: "about 1m for each phase",
		Usage: "time limit for one history; time spent waiting for a processor does not count", Validator: positive}
}

// These times are added to --timeout. The searches count steps, and mostly give up before they are
// canceled, so that the verdict is repeatable. Reading cannot be canceled, and is abandoned.
const (
	searchGrace  = time.Second
	readingGrace = 1500 * time.Millisecond
)

// afterTimeout returns a context that ends when --timeout and a grace period have passed, both on
// the clock and in CPU time. It has no limit unless the flag is set.
func afterTimeout(c *cli.Command, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	if !c.IsSet("timeout") {
		return ctx, cancel
	}
	limit, begin, cpu := c.Duration("timeout"), time.Now(), usage.Self().CPU
	go func() {
		defer cancel()
		for ctx.Err() == nil && min(time.Since(begin), usage.Self().CPU-cpu)-grace < limit {
			time.Sleep(50 * time.Millisecond)
		}
	}()
	return ctx, cancel
}

// softMemoryLimit keeps the largest history that the readers accept within 8 GiB.
const softMemoryLimit = 7 << 30

func verifyHistory(ctx context.Context, c *cli.Command, path string) error {
	kind, err := requireKind(path, filekind.History, filekind.OtherHistory, filekind.HistoryFolder, filekind.Histories, filekind.Run,
		filekind.Journals, filekind.FiledRun, filekind.UnknownFolder, filekind.Scenario)
	if err != nil {
		return err
	}
	if kind == filekind.Scenario {
		if sameFile(c.String("html"), path) {
			return fmt.Errorf("history: --html %s would overwrite the scenario", path)
		}
		return checkLoaded(func(l *loader) error {
			run, err := l.scenario(ctx, path)
			if err != nil {
				return err
			}
			if run.Unjudged != "" { // playing the scenario has printed the reason
				return cmp.Or(run.verdict, fmt.Errorf("%s: no verdict", path))
			}
			return verifyFiles(c, []string{run.files.History})
		})
	}
	if kind == filekind.Histories && c.String("layout") != "clients" {
		if c.String("html") != "" {
			return fmt.Errorf("history: --html takes one run, but %s has several", path)
		}
		return verifyRuns(c, path)
	}
	return verifyFiles(c, []string{path})
}

// verifyFiles verifies the one history that the files hold together.
func verifyFiles(c *cli.Command, paths []string) error {
	html := c.String("html")
	var arguments []string
	for _, path := range paths {
		if sameFile(html, path) {
			return fmt.Errorf("history: --html %s would overwrite the history", html)
		}
		arguments = append(arguments, shell.Quote(path))
	}

	searching, cancel := afterTimeout(c, searchGrace)
	defer cancel()
	file, report, err := checkHistory(searching, c, historyOptions(c), paths...)
	if err != nil {
		return withBankAdvice(err, paths[0], bankHistory)
	}
	fmt.Fprintln(stdout, report)
	isOwnFormat := file.Model == ""
	if isOwnFormat {
		clinote.NoEffect(c, "on a history in this project's format", "ignore")
	}
	if isFile(paths[0]) {
		clinote.NoEffect(c, "without a directory", "layout")
	} else if file.HasFixedLayout {
		clinote.NoEffect(c, "on the directory of a run", "layout")
	}
	if isOwnFormat && report.Verdict == linear.Violation {
		noteMalformedOperation(file.History)
	}
	if html != "" {
		if err := linear.Visualize(file.History, report, html); err != nil {
			return err
		}
		fmt.Fprintf(stdout, "open %s in a browser\n", html)
	}
	switch {
	case report.Passed():
		return nil
	case report.Verdict == linear.Unknown:
		return fmt.Errorf("%s: no verdict", paths[0])
	case html == "":
		fmt.Fprintf(stdout, "to visualize it: %s history --html history.html%s %s\n", program(),
			inputFlags(c), strings.Join(arguments, " "))
	}
	return errViolated
}

// verifyRuns verifies each run of a store, and prints a line for each.
func verifyRuns(c *cli.Command, store string) error {
	judge := func(dir string, o histories.Options) (*histories.File, *linear.Report, error) {
		searching, cancel := afterTimeout(c, searchGrace)
		defer cancel()
		return checkHistory(searching, c, o, dir)
	}
	runs, verdicts := 0, map[linear.Verdict]int{}
	err := histories.JudgeRuns(store, historyOptions(c), judge, func(run histories.RunResult) {
		runs++
		if run.Err != nil {
			verdicts[linear.Unknown]++
			fmt.Fprintf(stdout, "%-12s  %v\n", "NO VERDICT", run.Err)
			return
		}
		report := run.Report
		verdicts[report.Verdict]++
		reason := report.Reason
		if len(report.Assumptions) > 0 {
			reason += ", assuming that " + strings.Join(report.Assumptions, ", and that ")
		}
		fmt.Fprintf(stdout, "%-12s  %s: %s\n", strings.ToUpper(report.Verdict.String()), run.Dir, optext.Printable(reason))
	})
	if err != nil {
		return err
	}

	fmt.Fprintf(stdout, "%d runs: %d linearizable, %d violations, %d without a verdict\n", runs,
		verdicts[linear.Linearizable], verdicts[linear.Violation], verdicts[linear.Unknown])
	switch {
	case verdicts[linear.Violation] > 0:
		fmt.Fprintf(stdout, "to see why: %s history DIR, with the directory of one run\n", program())
		return errViolated
	case verdicts[linear.Unknown] > 0:
		return fmt.Errorf("%s: %d of %d runs have no verdict", store, verdicts[linear.Unknown], runs)
	}
	return nil
}

func historyOptions(c *cli.Command) histories.Options {
	return histories.Options{Model: c.String("model"), Initial: c.String("initial"), Partial: c.Bool("partial"),
		Ignore: strings.Join(c.StringSlice("ignore"), ","), Order: c.String("order"), Returns: c.String("returns"),
		Ops: c.String("ops"), Errors: c.String("errors"), Omitted: c.String("omitted"), Layout: c.String("layout"),
		Unused: c.String("unused")}
}

// checkHistory reads and checks one history within --timeout. Its searches end with the context.
func checkHistory(searching context.Context, c *cli.Command, options histories.Options,
	paths ...string) (*histories.File, *linear.Report, error) {
	// The readers' estimate of memory leaves room for garbage only if it is collected in time.
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), softMemoryLimit)))
	path := paths[0]
	budget := linear.Options{Limit: c.Duration("timeout"), Cancel: searching.Done()}
	if c.IsSet("timeout") {
		budget.Timeout = budget.Limit
	}

	reading, cancel := afterTimeout(c, readingGrace)
	defer cancel()
	var file *histories.File
	var report *linear.Report
	err := untilCanceled(reading, path, func() (err error) {
		if file, err = histories.ReadFiles(paths, options); err == nil {
			report, err = verifyWithProgress(file, budget)
		}
		return err
	})
	if errors.Is(err, errInterrupted) {
		err = fmt.Errorf("%s: no verdict: --timeout %v is too short for a history of this size", path, budget.Limit)
	}
	if err != nil {
		return nil, nil, err
	}
	return file, report, nil
}

// verifyWithProgress shows how many operations the searches have read.
func verifyWithProgress(file *histories.File, budget linear.Options) (*linear.Report, error) {
	bar := progress.New("operations", 0)
	defer bar.End()
	var mutex sync.Mutex
	done := 0
	budget.Progress = func(operations int) {
		mutex.Lock()
		defer mutex.Unlock()
		done += operations
		bar.Set(done)
	}
	return file.Judge(budget)
}

// inputFlags returns the flags on which the verdict depends, as they were given.
func inputFlags(c *cli.Command) string {
	flags := ""
	for _, name := range []string{"model", "initial", "returns", "order", "ops", "errors", "omitted", "unused", "layout"} {
		if value := c.String(name); value != "" {
			flags += " --" + name + " " + shell.Quote(value)
		}
	}
	for _, field := range c.StringSlice("ignore") {
		flags += " --ignore " + shell.Quote(field)
	}
	if c.Bool("partial") {
		flags += " --partial"
	}
	if c.IsSet("timeout") {
		flags += " --timeout " + c.Duration("timeout").String()
	}
	return flags
}

func sameFile(a, b string) bool {
	x, err := os.Stat(a)
	y, err2 := os.Stat(b)
	return err == nil && err2 == nil && x.Mode().IsRegular() && os.SameFile(x, y)
}
