// Package history checks that histories are linearizable, within a time limit, and prints the
// verdicts.
package history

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

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear"
	"multipaxos/checker/linear/histories"
	"multipaxos/impl/bank"
	"multipaxos/internal/system/usage"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/text/shell"
)

// A Timeout returns the time limit for one history, and whether the user has given it. It is called
// only if a history is checked, so that the command can tell when the limit had no effect.
type Timeout func() (limit time.Duration, given bool)

// These times are added to --timeout. The searches count steps, and mostly give up before they are
// canceled, so that the verdict is repeatable. Reading cannot be canceled, and is abandoned.
const (
	searchGrace  = time.Second
	readingGrace = 1500 * time.Millisecond
)

// after returns a context that ends when the limit and a grace period have passed, both on the
// clock and in CPU time. It has no deadline unless the user has given the limit.
func (t Timeout) after(grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	limit, given := t()
	if !given {
		return ctx, cancel
	}
	begin, cpu := time.Now(), usage.Self().CPU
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

// A Request says how to check the histories that the user names.
type Request struct {
	Options histories.Options
	Timeout Timeout
	HTML    string // the file for Porcupine's page, or ""
	Flags   string // those on which the verdict depends, for the command that draws a violation
	Notes   console.Notes
}

// VerifyFiles verifies the one history that the files hold together.
func (r Request) VerifyFiles(paths ...string) error {
	return r.verify(func() (*histories.File, error) { return histories.ReadFiles(paths, r.Options) }, paths...)
}

// verify verifies one history, and prints its report. The paths are the command's arguments.
func (r Request) verify(read func() (*histories.File, error), paths ...string) error {
	html := r.HTML
	var arguments []string
	for _, path := range paths {
		if filekind.SameFile(html, path) {
			return fmt.Errorf("history: --html %s would overwrite the history", html)
		}
		arguments = append(arguments, shell.Quote(path))
	}

	file, report, err := r.readAndJudge(paths[0], read)
	if err != nil {
		return filekind.WithBankAdvice(err, paths[0], filekind.BankHistory)
	}
	console.Println(report)
	isOwnFormat := file.Model == ""
	if isOwnFormat {
		r.Notes.NoEffect("on a history in this project's format", "ignore")
	}
	if filekind.IsFile(paths[0]) {
		r.Notes.NoEffect("without a directory", "layout")
	} else if file.HasFixedLayout {
		r.Notes.NoEffect("on the directory of a run", "layout")
	}
	if isOwnFormat && report.Verdict == linear.Violation {
		noteMalformedOperation(file.History)
	}
	if html != "" {
		if err := linear.Visualize(file.History, report, html); err != nil {
			return err
		}
		console.Printf("open %s in a browser\n", html)
	}
	switch {
	case report.Passed():
		return nil
	case report.Verdict == linear.Unknown:
		return fmt.Errorf("%s: no verdict", paths[0])
	case html == "":
		console.Printf("to visualize it: %s history --html history.html%s %s\n", console.Program(),
			r.Flags, strings.Join(arguments, " "))
	}
	return console.ErrViolated
}

// VerifyDir verifies the history of a directory. If the directory holds several runs, it verifies
// each of them, and prints a line for each.
func (r Request) VerifyDir(in filekind.Input) error {
	store := in.Path
	runs, isOne, err := histories.Runs(in.Dir, r.Options)
	switch {
	case err != nil:
		return err
	case isOne:
		return r.verify(runs[0].Read, store)
	case r.HTML != "":
		return fmt.Errorf("history: --html takes one run, but %s has several", store)
	}

	verdicts := map[linear.Verdict]int{}
	for _, run := range runs {
		_, report, err := r.readAndJudge(run.Dir, run.Read)
		if err != nil {
			verdicts[linear.Unknown]++
			console.Printf("%-12s  %v\n", "NO VERDICT", err)
			continue
		}
		verdicts[report.Verdict]++
		reason := report.Reason
		if len(report.Assumptions) > 0 {
			reason += ", assuming that " + strings.Join(report.Assumptions, ", and that ")
		}
		console.Printf("%-12s  %s: %s\n", strings.ToUpper(report.Verdict.String()), run.Dir,
			optext.Printable(reason))
	}

	in.NoteUnread()
	console.Printf("%d runs: %d linearizable, %d violations, %d without a verdict\n", len(runs),
		verdicts[linear.Linearizable], verdicts[linear.Violation], verdicts[linear.Unknown])
	switch {
	case verdicts[linear.Violation] > 0:
		console.Printf("to see why: %s history DIR, with the directory of one run\n", console.Program())
		return console.ErrViolated
	case verdicts[linear.Unknown] > 0:
		return cmp.Or(in.Dir.Verdict(nil),
			fmt.Errorf("%s: %d of %d runs have no verdict", store, verdicts[linear.Unknown], len(runs)))
	}
	return nil
}

// readAndJudge checks one history within the time limit.
func (r Request) readAndJudge(path string,
	read func() (*histories.File, error)) (*histories.File, *linear.Report, error) {
	// The readers' estimate of memory leaves room for garbage only if it is collected in time.
	memoryLimit := debug.SetMemoryLimit(-1) // -1 only reads the limit.
	debug.SetMemoryLimit(min(memoryLimit, softMemoryLimit))
	defer debug.SetMemoryLimit(memoryLimit)

	searching, stop := r.Timeout.after(searchGrace)
	defer stop()
	limit, given := r.Timeout()
	budget := linear.Options{Limit: limit, Cancel: searching.Done()}
	if given {
		budget.Timeout = budget.Limit
	}

	reading, cancel := r.Timeout.after(readingGrace)
	defer cancel()
	var file *histories.File
	var report *linear.Report
	err := console.UntilCanceled(reading, path, func() (err error) {
		if file, err = read(); err == nil {
			report, err = verifyWithProgress(file, budget)
		}
		return err
	})
	if errors.Is(err, console.ErrInterrupted) {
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

// noteMalformedOperation explains the first call in a history of the bank that is no operation of
// it. Such a history is valid, but any response other than an error is a violation.
func noteMalformedOperation(h *linear.History) {
	if h.Machine != "bank" {
		return
	}
	for _, o := range h.Operations() {
		if o.Pending() || strings.HasPrefix(h.Events[o.Return].Output, "error ") {
			continue
		}
		op, err := bank.Parse(h.Events[o.Call].Input)
		if op.Serial() != "" && strings.HasPrefix(h.Initial, "bank 1 ") {
			err = errors.New(`a deposit with a serial needs an initial state that begins with "bank 2"`)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: note: %v; see %s, and 'cluster sign ACCOUNT AMOUNT' for a deposit\n",
				h.Where(int(o.Call)), err, filekind.BankHistory)
			return
		}
	}
}
