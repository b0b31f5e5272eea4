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
// clients' history is linearizable. Each failure becomes a [Finding], which the page shows at the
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
	if x := result.Violation; x != nil && x.Failure != "" {
		property, text, _ := strings.Cut(x.Failure, ": ")
		v.Findings = append(v.Findings, Finding{Property: property, Event: x.Event, Text: text})
	} else if x != nil {
		v.Findings = append(v.Findings, Finding{Property: contradiction, Event: x.Event, Text: x.Error()})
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
func WrongStep(v *refine.Verdict) Finding {
	f := Finding{Property: Refinement, Event: v.Seq, Time: v.Time, Text: v.Event, Field: v.Path(),
		Expected: v.Expected, Found: v.Found, Code: v.Methods, Received: v.Received}
	step := suspect.Step{Action: v.Action, Conjunct: v.Conjunct, Field: v.Field, Expected: v.Expected, Found: v.Found,
		IsBackground: v.IsBackground, Absent: v.Absent}
	f.Suspects = suspect.Find(step)
	f.Helpers = suspect.Helpers(f.Suspects)
	if code := suspect.Code(f.Suspects); code != nil {
		f.Code = code
	}
	if v.IsPredicate {
		f.Predicate = v.Conjunct
	}
	if v.IsInvariant {
		f.Invariant = v.Conjunct
	}
	if v.Node != 0 {
		f.Node = v.Node.String()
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
	f, bad := Finding{Property: "Linearizability", Text: report.Reason}, report.Counterexample
	if bad == nil {
		return f, nil
	}
	if f.Field = "response"; bad.Rule != linear.RuleOrder && bad.Slot != 0 {
		f.Field = fmt.Sprintf("slot %d", bad.Slot)
	}
	f.Found, f.Expected = bad.Contrast()
	if bad.Operation == nil {
		return f, nil
	}
	f.Text = fmt.Sprintf("%s: c%d#%d %q", report.Reason, bad.Operation.Client, bad.Operation.Seq, bad.Operation.Input)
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
			return uint64(a.ClientID) == bad.Operation.Client && a.Seq == bad.Operation.Seq
		}) {
			f.Event, f.Time, f.Node = e.Seq, e.Time, e.Node.String()
			return f, nil
		}
	}
}
