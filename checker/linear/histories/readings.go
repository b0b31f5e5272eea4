package histories

import (
	"slices"
	"strings"

	"multipaxos/checker/linear"
)

// A file does not state all that its verdict depends on. Where it suggests a second reading, that
// one is checked too, and the verdict stands only if both agree. Where no file could show the
// difference, the report states the assumption beside its verdict. All cases are in
// docs/reference/history-formats.md#assumptions.

// A reading parses the same files with other options.
type reading func() (*File, error)

// An alternativeReading is a plausible reading that the options did not select.
type alternativeReading struct {
	read      reading
	overturns []linear.Verdict // the verdicts that it puts in doubt
	reason    string           // names the flag that decides
	mayNotFit bool             // an error in reading refutes it, and does not leave the verdict in doubt
}

var (
	onlyPass      = []linear.Verdict{linear.Linearizable}
	onlyViolation = []linear.Verdict{linear.Violation}
	anyVerdict    = slices.Concat(onlyPass, onlyViolation)
)

// doubt records that other options are plausible too. They must settle the question, because their
// reading examines its own alternatives.
func (in *intake) doubt(overturns []linear.Verdict, other Options, reason string) *alternativeReading {
	read := func() (*File, error) { return in.reread(other) }
	in.alternatives = append(in.alternatives, alternativeReading{read: read, overturns: overturns, reason: reason})
	return &in.alternatives[len(in.alternatives)-1]
}

// assume records a convention that the file cannot confirm.
func (in *intake) assume(clause string) { in.assumptions = append(in.assumptions, clause) }

// Judge checks the history. The verdict is Unknown if it depends on an assumption that neither the
// file nor the options state, such as an initial value of 0, or on a field that the checker does
// not understand. The report's reason then names the flag that decides, and its Counterexample is
// the one that holds without the assumption or the field. If failed operations leave a history
// without a read that follows a write, it cannot pass either, unless Options.Partial is set.
func (f *File) Judge(options linear.Options) (*linear.Report, error) {
	report, err := f.judgeReadings(options)
	if err != nil {
		return nil, err
	}
	f.requireEvidence(report)
	if report.Verdict == linear.Unknown {
		// No verdict rests on them, but they still say how the file was read.
		for _, assumption := range report.Assumptions {
			report.Notes = append(report.Notes, "assumed: "+assumption)
		}
		report.Assumptions = nil
	}
	return report, nil
}

func (f *File) judgeReadings(options linear.Options) (*linear.Report, error) {
	report, err := f.judgeInterpretations(options)
	if err != nil {
		return nil, err
	}

	// Results can make a search harder, but what is a violation without them remains one.
	if gaveUp := report.Verdict == linear.Unknown && report.Counterexample == nil; gaveUp && f.withoutResults != nil {
		if plain, other, err := f.withoutResults.judge(options); err == nil && other.Verdict == linear.Violation {
			*f.History = *plain.History
			if reason := f.doubt(other, options); reason != "" {
				other.Verdict, other.Reason = linear.Unknown, reason
			}
			return other, nil
		}
	}

	if bad := report.Counterexample; bad != nil && bad.Hint == "" && f.hint != nil {
		bad.Hint = f.hint(bad.Operation)
	}
	report.Assumptions = slices.Concat(f.assumptions, report.Assumptions)
	if report.Passed() && f.hasUncheckedErrors {
		report.Assumptions = append(report.Assumptions,
			"the unchecked errors say nothing about the state (--errors gives them a meaning)")
	}
	if reason := f.doubt(report, options); reason != "" {
		report.Verdict, report.Reason = linear.Unknown, reason
	}
	if f.contradiction != "" && !strings.HasPrefix(report.Reason, f.contradiction) {
		report.Notes = append(report.Notes, f.contradiction+" (--order time follows the times)")
	}
	return report, nil
}

// doubt returns the reason to withhold the verdict of a report, or "".
func (f *File) doubt(report *linear.Report, options linear.Options) string {
	switch {
	case report.Disagreement != "":
		return ""
	case f.incomplete.problem != "":
		return f.incomplete.reason(report.Verdict)
	case report.Verdict == linear.Unknown:
		return ""
	}

	if f.byTime != nil && f.dependsOnOrder(report.Verdict, options) {
		return f.contradiction + ", and the verdict depends on it; pass --order time if they come from " +
			"one clock, and otherwise --order file"
	}
	for _, a := range f.alternatives {
		if !slices.Contains(a.overturns, report.Verdict) {
			continue
		}
		_, other, err := a.read.judge(options)
		if err != nil && !a.mayNotFit || err == nil && other.Verdict != report.Verdict {
			return a.reason
		}
	}
	return ""
}

// dependsOnOrder reports whether the times may give another verdict than the order of the file. No
// system returns a value before it is written, so times that say so come from several clocks.
func (f *File) dependsOnOrder(verdict linear.Verdict, options linear.Options) bool {
	byTime, report, err := f.byTime.judge(options)
	if err != nil {
		return true
	}
	bad := report.Counterexample
	clocksDiffer := verdict == linear.Linearizable && report.Verdict == linear.Violation && bad != nil &&
		byTime.readsFuture != nil && byTime.readsFuture(bad.Operation)
	return report.Verdict != verdict && !clocksDiffer
}

func (read reading) judge(options linear.Options) (*File, *linear.Report, error) {
	f, err := read()
	if err != nil {
		return nil, nil, err
	}
	report, err := f.judgeReadings(options)
	return f, report, err
}
