// Package traces validates traces, with the Go specification or with TLC, and prints the verdicts.
package traces

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/propertysearch"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/sany"
	"multipaxos/checker/predicate"
	"multipaxos/checker/refine"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tracepage"
	"multipaxos/checker/tracetlc"
	"multipaxos/impl/trace"
	"multipaxos/internal/evidence"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/text/shell"
)

// validate compares each event of a trace with the specification, and prints a violation.
func validate(path string) (result refine.Result, err error) {
	err = progress.During("verifying "+path, func() (err error) {
		result, err = refine.File(path)
		return err
	})
	if err == nil && (result.Violation != nil || result.Verdict != nil) {
		err = printFailure(path, result)
	}
	return result, err
}

// Verify validates a trace as one of several checks of a run. A pass takes one line.
func Verify(path string) error {
	result, err := validate(path)
	if err != nil {
		return err
	}
	console.Printf("trace: each of %d events is a step of the specification\n", result.Summary.Events)
	evidence.Report(evidence.Figures{Events: int(result.Summary.Events)})
	return nil
}

// Summarize validates a trace, and also says what happens in it.
func Summarize(path string) error {
	result, err := validate(path)
	if err != nil {
		return err
	}
	console.Println(result.Summary)
	console.Printf("each of %d events is a step of the specification\n", result.Summary.Events)
	if result.Unproved != 0 {
		console.Printf("the proof does not cover this run from event %d on: "+
			"two disks of a member used the same ballot, which earlier releases allowed\n", result.Unproved)
	}
	return nil
}

func printFailure(path string, result refine.Result) error {
	if result.Verdict != nil {
		result.Verdict.Methods = tracepage.WrongStep(result.Verdict).Code
		if err := result.Verdict.Write(console.Stdout, path); err != nil {
			return err
		}
	}
	if result.Violation != nil {
		console.Println(result.Violation)
	}
	return console.ErrViolated
}

// ReportBrokenRules applies the rules of a trace that TLC does not see. For example, no step may
// panic, and no message may cross a link that is cut.
func ReportBrokenRules(sources []tracetlc.Source) (failed error) {
	for _, s := range sources {
		reader, err := trace.Open(s.Name)
		if err == nil {
			_, err = trace.Validate(reader)
			reader.Close()
		}
		if v, ok := errors.AsType[*trace.Violation](err); ok {
			console.Println(v)
			failed = console.ErrViolated
		} else if err != nil {
			return cmp.Or(failed, err)
		}
	}
	return failed
}

// NoteUnevaluated names the properties of spec/Invariants.tla that the checkers in Go leave out.
func NoteUnevaluated() { fmt.Fprint(os.Stderr, predicate.Unevaluated("spec")) }

// ErrUnevaluated ends a check that has found no violation, but has left out a property.
var ErrUnevaluated = errors.New("no verdict on some property; see the lines with \"not evaluated\"")

// HistorySegment is the default of --segment if a property reads the past of a run. The time to
// evaluate a property of pairs of messages grows with the cube of this number.
const HistorySegment = 1000

// TLC says how TLC checks traces.
type TLC struct {
	Dir     string // of the specification
	Module  string // with the user's properties, or ""
	Workers int
	Segment int                       // see [tracetlc.Options]; 0 selects it by the properties
	Repeat  func(trace string) string // the command that repeats the check
}

// Verify runs both TLC and the validator, and prints what TLC evaluates where, and its verdicts.
func (t TLC) Verify(ctx context.Context, sources []tracetlc.Source) error {
	added, err := FindProperties(ctx, t.Dir, t.Module)
	if err != nil {
		return err
	}
	segment := tracetlc.DefaultSegment
	if slices.ContainsFunc(added.Properties, func(p property.Property) bool { return len(p.History()) > 0 }) {
		segment = HistorySegment
	}
	return t.compare(ctx, sources, tracetlc.Options{Dir: t.Dir, Workers: t.Workers, Added: &added,
		Segment: cmp.Or(t.Segment, segment), EveryEvent: hasFewEvents(sources)})
}

// FindProperties returns the properties that TLC is to evaluate on runs: those of module, which may
// be "", and those added to Invariants.tla in dir. It then selects Java's options for trace
// validation, unless the user has chosen some.
func FindProperties(ctx context.Context, dir, module string) (property.Set, error) {
	added, err := sany.Find(ctx, dir, module, func() (java, jar string, err error) {
		t, err := tlc.Find(ctx, os.Stderr)
		return t.Java, t.Jar, err
	})
	options := cmp.Or(os.Getenv(tracetlc.JavaVariable), tracetlc.JavaOptions)
	return added, cmp.Or(err, added.TraceError, os.Setenv(tracetlc.JavaVariable, options))
}

// fewEvents is the number of events up to which TLC evaluates all invariants at every event.
const fewEvents = 1000

// hasFewEvents reports whether the traces have at most fewEvents in all. The checkers report
// errors.
func hasFewEvents(sources []tracetlc.Source) bool {
	events := 0
	for _, s := range sources {
		next, err := s.Open()
		for err == nil { // only the end of a trace closes its file
			if _, err = next(); err == nil {
				events++
			}
		}
		if events > fewEvents {
			return false
		}
	}
	return true
}

// compare has TLC and the Go validator check the traces, and prints the verdicts.
func (t TLC) compare(ctx context.Context, sources []tracetlc.Source, o tracetlc.Options) error {
	var verdicts []tracetlc.Verdict
	err := progress.During("TLC checks "+optext.Count(len(sources), "trace"), func() (err error) {
		if verdicts, err = tracetlc.Compare(ctx, sources, o); err != nil {
			return err
		}
		return propertysearch.Complete(ctx, sources, verdicts, o)
	})
	disagreement := new(tracetlc.Disagreement)
	if err != nil && !errors.As(err, &disagreement) {
		return err
	}
	if o.EveryEvent { // Scripts expect one line for each valid trace on the standard output.
		fmt.Fprintln(os.Stderr, "built-in properties: all evaluated at every event")
	} else {
		fmt.Fprintf(os.Stderr, "built-in properties: those of steps, ExecutedAtOnce and VotesWithAdmittedDisk "+
			"evaluated at every event; the other invariants only once in %d events, and at the end\n", o.Segment)
	}
	console.Print(o.Added.Notes())
	for _, v := range verdicts {
		console.Println(v)
		evidence.Report(evidence.Figures{TLCEvents: int(v.Events)})
	}
	if err != nil {
		console.Println(err)
	}
	if err != nil || slices.ContainsFunc(verdicts, func(v tracetlc.Verdict) bool { return !v.Passed() }) {
		t.drawViolations(verdicts)
		return console.ErrViolated
	}
	if t.leavesUnevaluated(verdicts, o.Added) {
		return ErrUnevaluated
	}
	return nil
}

// leavesUnevaluated reports whether a check without a violation must end without a verdict. A true
// property in Invariants.tla must not fail the check of every long trace. So a gap counts only if
// the user has asked about properties, by naming a module.
func (t TLC) leavesUnevaluated(verdicts []tracetlc.Verdict, added *property.Set) bool {
	asked := t.Module != ""
	isUnevaluated := func(r property.Result) bool { return r.Error != "" || asked && (r.Gap != "" || r.Skipped > 0) }
	for _, v := range verdicts {
		if slices.ContainsFunc(v.Added.All(), isUnevaluated) {
			return true
		}
	}
	return added.HasUnreliable() || asked && (added.HasUnsupported() || added.Properties == nil)
}

// drawViolations draws the first trace that violates each added property. It then lists these
// properties, so that the lines of the checks that passed do not bury them.
func (t TLC) drawViolations(verdicts []tracetlc.Verdict) {
	drawn, summary := map[string]bool{}, ""
	for _, v := range verdicts {
		for _, r := range v.Added.All() {
			if !r.Violated || drawn[r.Name] {
				continue
			}
			drawn[r.Name] = true
			summary += ViolatedLine(r)
			page := filepath.Join(console.OutDir, r.Name+".html")
			if err := DrawViolation(page, v.Name, t.Repeat(v.Name), r); err != nil {
				fmt.Fprintf(os.Stderr, "no page for %s: %v\n", r.Name, err)
			}
		}
	}
	console.Print(summary)
}

// ViolatedLine returns the line for a violated property in the summary that ends the output.
func ViolatedLine(r property.Result) string {
	return fmt.Sprintf("VIOLATED: %s, at event %d\n", r.Name, r.Seq)
}

// DrawViolation writes a page that shows a trace at the event that violates a property.
func DrawViolation(path, trace, command string, r property.Result) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	err := tracepage.Write(path, tracepage.Run{Trace: trace, Verdict: tracepage.Verdict{
		Outcome: tracepage.Failed, Title: r.Name + " is violated", Command: command,
		Findings: []tracepage.Finding{{Property: r.Name, Event: r.Seq, Text: abbrev.Truncate(r.Definition, 500),
			Values: r.Values}},
	}})
	if err == nil {
		console.Printf("to see the violation of %s, open %s in a browser\nto repeat the check: %s\n",
			r.Name, shell.Quote(path), command)
	}
	return err
}
