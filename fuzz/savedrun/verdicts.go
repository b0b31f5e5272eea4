package savedrun

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs"
	"multipaxos/internal/text/abbrev"
)

// This file writes verdicts.txt, the section of a saved run that says what has failed. The text
// must be the same on every machine.

// allFailures describes the first violation of each property, in the order and with the events
// that the pages have.
func (f *File) allFailures(findings []tracepage.Finding) (list []string) {
	saved := f.failures() // those of Meta that no finding has matched yet
	for _, finding := range findings {
		text := finding.Property + ": " + oneLine(abbrev.Tokens(finding.Text))
		// For a wrong step and a wrong history, the texts of Meta say more than the finding.
		if i := slices.Index(propertiesOf(saved), finding.Property); i >= 0 {
			if finding.Property == runs.Refinement || runs.CheckOf(finding.Property) == runs.Linearizability {
				text = saved[i]
			}
			saved = slices.Delete(saved, i, i+1)
		}
		if finding.Event != 0 && finding.Property != runs.Refinement {
			text += fmt.Sprintf(" (event %d)", finding.Event)
		}
		list = append(list, text)
	}
	return append(list, saved...) // a history without a verdict is a failure, but no finding
}

// verdictsOf is like Outcome.Verdict, without the times and stacks that differ between machines.
func verdictsOf(o *runs.Outcome, failures []string) string {
	if len(failures) == 0 && o.Probed != nil {
		return fmt.Sprintf("passed: %s; %s\n", o.Probed.Summary(), o.Report.Reason)
	}
	if len(failures) == 0 {
		return fmt.Sprintf("passed: %s\n", o.Report.Reason)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "FAILED %s\n", strings.Join(failures, "\nthen "))
	if o.Stuck != nil {
		b.WriteString(abbrev.Tokens(o.Stuck.String()))
	}
	// Beside a stuck call or a panic, a history without a violation says nothing.
	isCutShort := o.Stuck != nil || slices.Contains(propertiesOf(failures), "NoPanic")
	if o.WrongResponse() != nil {
		b.WriteString(describeContradiction(o.Report))
	} else if o.Report != nil && (!isCutShort || o.Report.Verdict == linear.Violation) {
		fmt.Fprintf(&b, "history: %v: %s\n", o.Report.Verdict, o.Report.Reason)
		for _, j := range o.Report.Judgements {
			fmt.Fprintf(&b, "  %-12s %-20s %4d operations  %-12v  %s\n", j.Judge, j.Scope,
				j.Operations, j.Verdict, j.Comment)
		}
		if o.Report.Counterexample != nil {
			fmt.Fprintln(&b, o.Report.Counterexample)
		}
	}
	return b.String()
}

// signature matches the signature of a deposit, which would fill the line.
var signature = regexp.MustCompile(` \S{40,}$`)

// describeContradiction lists the operations that cannot be linearized, in the order of their
// calls.
func describeContradiction(r *linear.Report) string {
	if r.Smallest == nil {
		return ""
	}
	var b strings.Builder
	for _, op := range r.Smallest.Operations {
		input, response := describeOperation(op)
		fmt.Fprintf(&b, "  client %d at %s: %-26s -> %s\n", op.Client, op.Node, input, response)
	}
	return b.String()
}

// describeOperation returns the input and the response of an operation, each on one line.
func describeOperation(op linear.Operation) (input, response string) {
	response = op.Output
	if op.Pending() {
		response = "no response"
	}
	return oneLine(signature.ReplaceAllString(op.Input, "")), oneLine(response)
}
