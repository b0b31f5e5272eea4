package histories

import (
	"slices"

	"multipaxos/checker/linear"
)

// A file does not state all that its verdict depends on. Where the file suggests a second reading,
// that reading is checked too, and the verdict stands only if both agree. The defaults are in
// docs/reference/history-formats.md#assumptions. A history gets no verdict in these cases, until
// the user passes the flag:
//
//   - --model: the history passes only if balances may be negative, or only if pairs are read as
//     [key value]. Or the history mixes the operations of a set and a counter.
//   - --ops: the values of a Porcupine dump do not fit the usual numbering. A get has an argument,
//     a put has a result, or no append has a value.
//   - --initial: the history passes only from another zero value (nil, 0, "", [], {} or false), or
//     only from balances that no read shows. For a dump, that applies only to a register whose
//     values are not all integers, and which needs another initial value to pass.
//   - --returns: the history passes only if additions return the old value.
//   - --omitted true or false: a conditional write has no result, and a refusal would change the
//     verdict. That applies only in a dump, or if other conditional writes state their success.
//   - --omitted nil or zero: a field never holds a zero value, so the harness may omit zero values,
//     and that would change the verdict. Or the history deletes keys or has a queue, no read
//     returns nil, and the history passes only if 0 or "" means that nothing was found.
//   - --unused: a field that is always zero could be a refusal, or the amount or the result of an
//     addition, and that would change the verdict.
//   - --errors: an error sounds like a result, as ErrNotFound does, and the history does not pass
//     with that result.
//   - --order: the events' times contradict the file's order, and lead to another verdict. Times
//     by which a value is read before it is written are normally disregarded, because they must
//     come from different clocks.
//   - --layout: several directories have operations, and no known tool has written them.
//
// No flag decides for a history that writes two values which differ only in type: see merged.go.
// Neither does one for files that repeat each other's operations: see copies.go.
//
// Where no file could show the difference, the report states an assumption below its verdict:
//
//   - In a Porcupine dump, puts behave like appends, and appends like puts. The checker assumes the
//     usual numbering of Op, although the harness may use 1 for append and 2 for put.
//   - A put succeeds although its Version does not match. The checker assumes that the store has
//     ignored a condition, although Version may not be meant as a condition.
//   - A read returns 7 before any write. The checker assumes that the system has invented the
//     value, although 7 may be the initial value.
//   - A queue returns its elements out of order. The checker assumes that the queue should be FIFO,
//     although it may be meant to be unordered.
//   - Each addition returns the counter's new value. The checker assumes that this is intended,
//     although additions may be meant to return the old value.
//   - An operation has an opaque error, such as E1021. The checker assumes that the error says
//     nothing about the state, although it may mean that the key is missing.
//   - No conditional write has a result. The checker assumes that the writes succeeded, although
//     all may have been refused under a harness that omits false.
//   - A write always has the result 0. The checker assumes that the write returns nothing, although
//     it may always return a wrong 0.
//   - The value of each increment is 0, but the counter changes. The checker assumes that the
//     harness never sets the value, although the harness may really add 0 to a faulty counter.
//   - A read has no result. The checker assumes that the key was missing, although the read may
//     have returned a 0 that the harness omits.
//   - There are several files. The checker assumes that they are of one run and share a clock,
//     although each file may have its own run or its own clock.
//   - The last line of a Jepsen text has no newline. The checker assumes that the line is complete,
//     although the file may be truncated. See cut.go for the exception.

// A reading parses the same files with other options.
type reading func() (*File, error)

// An alternativeReading is a plausible reading that the options did not select.
type alternativeReading struct {
	read      reading          // nil if the other reading is not known, so that nothing can confirm the verdict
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
// Judge fails in place of a pass if the history's directory has an entry that is not checked.
func (f *File) Judge(options linear.Options) (*linear.Report, error) {
	report, err := f.judgeReadings(options)
	if err != nil {
		return nil, err
	}
	f.requireEvidence(report)
	if err := f.directory.Verdict(nil); err != nil && report.Passed() {
		return nil, err
	}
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
			if reason, _ := f.doubt(other, options); reason != "" {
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
	reason, isAboutOrder := f.doubt(report, options)
	if reason != "" {
		report.Verdict, report.Reason = linear.Unknown, reason
	}
	if f.contradiction != "" && !isAboutOrder {
		report.Notes = append(report.Notes, f.contradiction+" (--order time follows the times)")
	}
	return report, nil
}

// doubt returns the reason to withhold the verdict of a report, or "".
// isAboutOrder says that the reason already describes f.contradiction.
func (f *File) doubt(report *linear.Report, options linear.Options) (reason string, isAboutOrder bool) {
	switch {
	case report.Disagreement != "":
		return "", false
	case f.incomplete.problem != "":
		return f.incomplete.reason(report.Verdict), false
	case report.Verdict == linear.Unknown:
		return "", false
	}

	if f.byTime != nil && f.dependsOnOrder(report.Verdict, options) {
		return f.contradiction + ", and the verdict depends on it; pass --order time if they come from " +
			"one clock, and otherwise --order file", true
	}
	for _, a := range f.alternatives {
		if !slices.Contains(a.overturns, report.Verdict) {
			continue
		}
		if a.read == nil {
			return a.reason, false
		}
		_, other, err := a.read.judge(options)
		if err != nil && !a.mayNotFit || err == nil && other.Verdict != report.Verdict {
			return a.reason, false
		}
	}
	return "", false
}

// dependsOnOrder reports whether the times may give another verdict than the order of the file. No
// system returns a value before it is written, so times that say so come from several clocks, and
// a pass in the file's order then stands. That exception does not apply with Options.Initial, or to
// this project's own format.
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
