package command

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/host"
	"multipaxos/checker/linear"
	"multipaxos/checker/linear/histories"
	"multipaxos/checker/sniff"
	"multipaxos/impl/cmd/flags"
	"multipaxos/internal/text/progress"
)

func historyCommand() *cli.Command {
	return &cli.Command{
		Name:      "history",
		Usage:     "check whether a history of client operations is linearizable",
		ArgsUsage: "FILE|DIR",
		Description: "Reads this project's histories and saved runs, Jepsen and Knossos histories (EDN, JSON, lines or logs),\n" +
			"reports of etcd's robustness tests, and the directory of a run or of a whole Jepsen store. See docs/histories.md.\n" +
			"Exit codes: 0 linearizable, 1 violation, 2 no verdict: invalid input, an unknown field, an unstated assumption,\n" +
			"or the search gave up.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "model", Usage: histories.ModelNames() + "; by default, the strictest that has all operations"},
			&cli.StringFlag{Name: "initial", Usage: "the initial state: a value such as 0, or a map such as '{x 0 y 1}'"},
			&cli.BoolFlag{Name: "partial",
				Usage: "give a verdict although the history has parts that the checker cannot check"},
			&cli.StringFlag{Name: "html", Usage: "write Porcupine's visualization to this file"},
			&flags.Duration{Name: "timeout", Value: time.Minute, DefaultText: "1m, and 5s for any one search",
				Usage:     "budget of each phase, as time on an idle processor; a busy machine takes longer",
				Validator: positive},
		},
		Action: interruptible(onFile(verifyHistory)),
	}
}

// softMemoryLimit keeps the largest history that the readers accept within 8 GiB.
const softMemoryLimit = 7 << 30

func verifyHistory(_ context.Context, c *cli.Command, path string) error {
	// The readers' estimate of memory leaves room for garbage only if it is collected in time.
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), softMemoryLimit)))
	html := c.String("html")
	if sameFile(html, path) {
		return fmt.Errorf("history: --html %s would overwrite the history", html)
	}
	kind, err := requireKind(path, sniff.History, sniff.OtherHistory, sniff.HistoryFolder, sniff.Histories, sniff.Run,
		sniff.Journals, sniff.FiledRun, sniff.UnknownFolder)
	if err != nil {
		return err
	}
	options := histories.Options{Model: c.String("model"), Initial: c.String("initial"), Partial: c.Bool("partial")}
	budget := linear.Options{Limit: c.Duration("timeout")}
	if c.IsSet("timeout") {
		budget.Timeout = budget.Limit
	}
	if kind == sniff.Histories {
		if html != "" {
			return fmt.Errorf("history: --html takes one run, but %s has several", path)
		}
		return verifyRuns(path, options, budget)
	}
	file, err := histories.Read(path, options)
	if err != nil {
		return err
	}
	report, err := verifyWithProgress(file, budget)
	if err != nil {
		return err
	}
	fmt.Fprintln(stdout, report)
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
		return fmt.Errorf("%s: no verdict", path)
	case html == "":
		fmt.Fprintf(stdout, "to visualize it: %s history --html history.html%s %s\n", program(),
			inputFlags(c), host.Quoted(path))
	}
	return errViolated
}

// verifyRuns verifies each run of a store, and prints a line for each.
func verifyRuns(store string, options histories.Options, budget linear.Options) error {
	runs, err := histories.Runs(store)
	if err != nil {
		return err
	}
	verdicts := map[linear.Verdict]int{}
	for _, run := range runs {
		file, err := histories.Read(run, options)
		if err != nil {
			verdicts[linear.Unknown]++
			fmt.Fprintf(stdout, "%-12s  %v\n", "NO VERDICT", err)
			continue
		}
		report, err := verifyWithProgress(file, budget)
		if err != nil {
			return err
		}
		verdicts[report.Verdict]++
		fmt.Fprintf(stdout, "%-12s  %s: %s\n", strings.ToUpper(report.Verdict.String()), run, report.Reason)
	}
	fmt.Fprintf(stdout, "%d runs: %d linearizable, %d violations, %d without a verdict\n", len(runs),
		verdicts[linear.Linearizable], verdicts[linear.Violation], verdicts[linear.Unknown])
	switch {
	case verdicts[linear.Violation] > 0:
		fmt.Fprintf(stdout, "to see why: %s history DIR, with the directory of one run\n", program())
		return errViolated
	case verdicts[linear.Unknown] > 0:
		return fmt.Errorf("%s: %d of %d runs have no verdict", store, verdicts[linear.Unknown], len(runs))
	}
	return nil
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
	for _, name := range []string{"model", "initial"} {
		if value := c.String(name); value != "" {
			flags += " --" + name + " " + host.Quoted(value)
		}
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
