// Package properties tests a user's TLA+ properties, on simulated runs or on a recorded one, and
// prints a verdict on each. Package propertysearch finds the violations; this package saves and
// reports them.
package properties

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/propertysearch"
	"multipaxos/checker/command/internal/runfiles"
	"multipaxos/checker/command/internal/traces"
	"multipaxos/checker/refine"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/internal/system/usage"
	"multipaxos/internal/text/digits"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/text/textfile"
)

// A Test says which properties are evaluated on which runs.
type Test struct {
	Dir        string // of the specification
	Module     string // with the user's properties, or ""
	Invariants string // the path by which the user knows Invariants.tla
	Recorded   string // the file of the only run, or "" for a search

	Limit time.Duration // the CPU time of a search
	Seed  uint64        // of a search

	Out    string                  // the directory for the violations
	Repeat func(run string) string // the command that repeats a violation
}

// Run evaluates the properties, and prints a line for each.
func (t Test) Run(ctx context.Context, l *runfiles.Loader) error {
	before := usage.Children().CPU
	added, err := traces.FindProperties(ctx, t.Dir, t.Module)
	if err != nil {
		return err
	}
	console.Print(added.Notes())
	if added.Properties == nil && added.HasUnsupported() {
		return traces.ErrUnevaluated
	} else if added.Properties == nil {
		return fmt.Errorf("properties: no property to check; name a module, or add a definition to %s", t.Invariants)
	}
	o := tracetlc.Options{Dir: t.Dir, Added: &added, Segment: traces.HistorySegment}
	var results property.Results
	var summary string
	if t.Recorded == "" {
		limit := t.Limit - (usage.Children().CPU - before) // TLC has already parsed the module.
		search := propertysearch.SearchOptions{TLC: o, Limit: max(limit, 0), Seed: t.Seed}
		results, summary, err = searchRuns(ctx, search, t.Out, t.Repeat)
	} else {
		results, err = t.evaluate(ctx, l, o)
	}
	if err != nil {
		return err
	}
	lines, violated, unevaluated := Summarize(results, t.Recorded)
	if added.HasUnsupported() {
		unevaluated = traces.ErrUnevaluated
	}
	console.Print(summary + lines)
	return errors.Join(violated, unevaluated, ctx.Err())
}

// Summarize returns a line for each property, and the errors for those that do not hold. run is the
// recorded run, or "" after a search.
func Summarize(results property.Results, run string) (summary string, violated, unevaluated error) {
	for _, r := range results {
		switch {
		case r.Violated:
			summary, violated = summary+traces.ViolatedLine(r), console.ErrViolated
		case run == "" && r.Error == "" && isHardlyEvaluated(r):
			summary, unevaluated = summary+hardlyEvaluatedLine(r), traces.ErrUnevaluated
		case r.Error != "" || run != "" && (r.Gap != "" || r.Skipped > 0):
			summary, unevaluated = summary+r.Text(run)+"\n", traces.ErrUnevaluated
		default:
			summary += holdsLine(r, run != "")
		}
	}
	return summary, violated, unevaluated
}

// isHardlyEvaluated reports whether a search has evaluated a property too seldom for a verdict.
func isHardlyEvaluated(r property.Result) bool {
	const leastPercent = 1
	return r.Events == 0 || 100*r.Events < leastPercent*(r.Events+r.Skipped)
}

func hardlyEvaluatedLine(r property.Result) string {
	if r.Skipped == 0 {
		return fmt.Sprintf("not evaluated: %s, because the search ended too early\n", r.Name)
	}
	return fmt.Sprintf("not evaluated: %s, because it is too slow; it holds at only %s of %s events\n", r.Name,
		digits.Thousands(r.Events), digits.Thousands(r.Events+r.Skipped))
}

func holdsLine(r property.Result, recorded bool) string {
	where := "these runs"
	if recorded {
		where = "this run"
	}
	line := fmt.Sprintf("holds in %s: %s, at %s events", where, r.Name, digits.Thousands(r.Events))
	if r.Gap != "" {
		line += "; " + r.Gap
	} else if r.Skipped > 0 {
		line += fmt.Sprintf(", including the end of each run; it is too slow for the other %s",
			digits.Thousands(r.Skipped))
	}
	return line + "\n"
}

// searchRuns returns the result for each property, and a line about the runs. It saves the
// violations.
func searchRuns(ctx context.Context, o propertysearch.SearchOptions, out string,
	repeat func(string) string) (results property.Results, summary string, err error) {
	report, err := propertysearch.Search(ctx, o)
	if err != nil {
		return nil, "", err
	}
	if report.Failure != nil {
		console.Println("not evaluated: the added properties, because a run fails a built-in check")
		return nil, "", cmp.Or(saveFinding(report.Failure, out, repeat), console.ErrViolated)
	}
	for _, f := range report.Findings {
		switch {
		case f.Violated:
			err = errors.Join(err, saveFinding(f, out, repeat))
		case report.ReplayOnly:
			f.Gap = "only the beginning of each run was checked"
		case f.Abandoned > 0:
			f.Gap = fmt.Sprintf("it is too slow for the other %s, including the end of %d of the runs",
				digits.Thousands(f.Skipped), f.Abandoned)
		}
		results = append(results, f.Result)
	}
	summary = fmt.Sprintf("TLC checked %d runs, with %s events\n", report.Runs, digits.Thousands(report.Events))
	return results, summary, err
}

// saveFinding saves a run that violates a property, with its trace and a page, and reports it.
func saveFinding(f *propertysearch.Finding, out string, repeat func(string) string) error {
	dir := filepath.Join(out, f.Name)
	saved, tracePath := filepath.Join(dir, "run.txt"), filepath.Join(dir, "trace.ndjson")
	text, err := f.Run.Text()
	if err := cmp.Or(err, os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	if err := cmp.Or(textfile.Write(tracePath, string(f.Trace)), textfile.Write(saved, text)); err != nil {
		return err
	}
	err = reportViolation(f.Result, dir, tracePath, repeat(saved))
	console.Printf("to write the run as a scenario: %s\n\n", runs.CommandToWriteScenario(console.Program(), saved))
	return err
}

func reportViolation(r property.Result, dir, trace, command string) error {
	console.Println(r.Text(trace))
	return traces.DrawViolation(filepath.Join(dir, r.Name+".html"), trace, command, r)
}

// evaluate returns the result for each property in a recorded run, and reports the violations.
func (t Test) evaluate(ctx context.Context, l *runfiles.Loader, o tracetlc.Options) (property.Results, error) {
	path, err := l.Trace(ctx, t.Recorded)
	if err != nil {
		return nil, err
	}
	source, err := tracetlc.File(path)
	if err != nil {
		return nil, err
	} else if _, unknown := refine.MachineOf(source.Header.Machine); unknown == nil {
		if err := traces.Verify(path); err != nil {
			return nil, err
		}
	}
	var verdict tracetlc.Verdict
	err = progress.During("TLC evaluates the properties", func() (err error) {
		verdict, err = propertysearch.Recorded(ctx, source, o)
		return err
	})
	if err != nil {
		return nil, err
	} else if verdict.Conjunct != "" {
		console.Println(verdict)
		return nil, console.ErrViolated
	}
	for _, r := range verdict.Added.All() {
		if r.Violated {
			err = errors.Join(err, reportViolation(r, filepath.Join(t.Out, r.Name), path, t.Repeat(path)))
			fmt.Fprintln(console.Stdout)
		}
	}
	return verdict.Added.All(), err
}
