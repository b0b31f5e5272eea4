package tracepage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/refine"
	"multipaxos/checker/tracepage/suspect"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file checks a stored run for its trace page. It validates the trace, and tests that the
// clients' history is linearizable. Validation compares each step with the specification; that
// property is called Refinement. Each failure becomes a [Finding], which the page shows at the
// event that caused it.

// AllWell is the title of a run that passed every check.
const AllWell = "each step is one that the specification allows, and one order explains every response"

// Judge checks the trace at path and, unless history is "", the history in that file.
func Judge(path, history string) (Verdict, error) {
	result, err := refine.File(path)
	if err != nil {
		return Verdict{}, err
	}
	v := Verdict{Title: "each step is one that the specification allows"}
	if result.Verdict != nil {
		v.Findings = append(v.Findings, WrongStep(result.Verdict))
	}
	// result.Verdict is a wrong step. result.Violation is a failure that the run itself has
	// recorded, or else a contradiction within the trace.
	if violation := result.Violation; violation != nil && violation.Failure != "" {
		property, text, _ := strings.Cut(violation.Failure, ": ")
		v.Findings = append(v.Findings, Finding{Property: property, Event: violation.Event, Text: text})
	} else if violation != nil {
		v.Findings = append(v.Findings,
			Finding{Property: contradiction, Event: violation.Event, Text: violation.Error()})
	}
	if history == "" {
		v.finish()
		return v, nil
	}
	h, err := linear.ReadFile(history)
	if err != nil {
		return v, err
	}
	report, err := linear.Check(h, linear.Options{})
	if err != nil {
		return v, err
	}
	v.Title = AllWell
	return v.With(report, func() (*trace.Reader, error) { return trace.Open(path) })
}

// WrongStep returns the finding for a step that the specification forbids. If the protocol's source
// is available, the finding names the functions that are likely at fault. Otherwise it lists the
// handlers of the action.
func WrongStep(wrong *refine.Verdict) Finding {
	f := Finding{Property: Refinement, Event: wrong.Seq, Time: wrong.Time, Text: wrong.Event, Field: wrong.Path(),
		Expected: wrong.Expected, Found: wrong.Found, Code: wrong.Methods, Received: wrong.Received}
	step := suspect.Step{Action: wrong.Action, Conjunct: wrong.Conjunct, Field: wrong.Field,
		Expected: wrong.Expected, Found: wrong.Found,
		IsBackground: wrong.IsBackground, Absent: wrong.Absent}
	f.Suspects = suspect.Find(step)
	f.Helpers = suspect.Helpers(f.Suspects)
	if code := suspect.Code(f.Suspects); code != nil {
		f.Code = code
	}
	if wrong.IsPredicate { // the step violates a predicate that the user has added
		f.Predicate = wrong.Conjunct
	}
	if wrong.IsInvariant { // the specification takes the step too, but it violates an invariant
		f.Invariant = wrong.Conjunct
	}
	if wrong.Node != 0 {
		f.Node = wrong.Node.String()
	}
	return f
}

// With adds the verdict on the history, if there is one. open opens the trace, to find the event of
// a wrong response.
func (v Verdict) With(report *linear.Report, open func() (*trace.Reader, error)) (Verdict, error) {
	if report != nil && report.Verdict == linear.Violation {
		f, err := linearizabilityFinding(report, open)
		if err != nil {
			return v, err
		}
		v.Findings = append(v.Findings, f)
	}
	v.finish()
	if v.Outcome == Passed && (report == nil || !report.Passed()) {
		v.Outcome = Unknown
		if report != nil {
			v.Title = report.Reason
		}
	}
	return v, nil
}

// finish sorts the findings by event, and sets the outcome and title. A wrong step comes first, and
// findings without an event come last.
func (v *Verdict) finish() {
	rank := func(f Finding) uint64 {
		switch {
		case f.Property == Refinement:
			return 0
		case f.Event == 0:
			return math.MaxUint64
		}
		return f.Event
	}
	slices.SortStableFunc(v.Findings, func(a, b Finding) int { return cmp.Compare(rank(a), rank(b)) })
	if v.Outcome = Passed; len(v.Findings) > 0 {
		v.Outcome, v.Title = Failed, headline(v.Findings)
	}
}

// contradiction is the property that a trace is consistent with itself.
const contradiction = "Trace"

// headline describes the first finding in a line, and lists the other broken properties.
func headline(findings []Finding) string {
	var parts []string
	for _, f := range findings {
		switch {
		case f.Predicate != "" || f.Invariant != "":
			parts = append(parts, fmt.Sprintf("event %d violates %s", f.Event, cmp.Or(f.Predicate, f.Invariant)))
		case f.Property == Refinement && f.Event == 0:
			parts = append(parts, "the run is wrong from the start: "+f.Text)
		case f.Property == Refinement:
			parts = append(parts, fmt.Sprintf("event %d is the first wrong step", f.Event))
		case f.Property == contradiction:
			parts = append(parts, "the trace contradicts itself")
		default:
			parts = append(parts, f.Property+" is broken")
		}
	}
	return strings.Join(parts, "; then ")
}

// linearizabilityFinding describes a history that is not linearizable. If the counterexample is a
// response, it searches the trace for the event that gave that response.
func linearizabilityFinding(report *linear.Report, open func() (*trace.Reader, error)) (Finding, error) {
	f, example := Finding{Property: "Linearizability", Text: report.Reason}, report.Counterexample
	if example == nil {
		return f, nil
	}
	if f.Field = "response"; example.Rule != linear.RuleOrder && example.Slot != 0 {
		f.Field = fmt.Sprintf("slot %d", example.Slot)
	}
	f.Found, f.Expected = example.Contrast()
	if example.Operation == nil {
		return f, nil
	}
	f.Text = fmt.Sprintf("%s: c%d#%d %q", report.Reason,
		example.Operation.Client, example.Operation.Seq, example.Operation.Input)
	events, err := open()
	if err != nil {
		return f, err
	}
	defer events.Close()
	for {
		e, err := events.Next()
		if err != nil {
			return f, nil // The trace does not contain the response.
		}
		if slices.ContainsFunc(e.Answers, func(a paxos.Answer) bool {
			return uint64(a.ClientID) == example.Operation.Client && a.Seq == example.Operation.Seq
		}) {
			f.Event, f.Time, f.Node = e.Seq, e.Time, e.Node.String()
			return f, nil
		}
	}
}
