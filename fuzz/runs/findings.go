package runs

import (
	"cmp"
	"slices"
	"strings"

	"multipaxos/checker/tracepage"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
)

// This file turns the failures of an [Outcome] into findings, the form in which verdict.json and
// the trace page have them. A finding names a violated property and the event of the trace at which
// it shows. The findings say more than Outcome.Failures, because they may read the trace again: for
// example, they include the step that decided a slot twice, which the simulator does not see.
//
// Harm is a failure that matters in any design, such as a wrong response. A rule is a property that
// only today's design needs. A run may drop a rule: it then goes on after breaking the rule, and
// lists it in Outcome.Rules. A wrong step is one that the specification forbids.

// Judged returns the findings of the run, with a title. open opens its trace.
func (o *Outcome) Judged(open func() (*trace.Reader, error)) (tracepage.Verdict, error) {
	v := tracepage.Verdict{Title: tracepage.AllWell, Command: o.Command()}
	if o.WrongStep() != nil {
		v.Findings = append(v.Findings, tracepage.WrongStep(o.WrongStep()))
	}
	// If harm followed, the dropped rules that the run broke show how it came about.
	if o.ShowsHarm() {
		for _, x := range o.Rules {
			if x.Event != 0 {
				v.Findings = append(v.Findings, tracepage.Finding{Property: x.Property, Event: x.Event, Text: x.Detail})
			}
		}
	}
	for x := o.Violation(); x != nil; x = x.Next {
		v.Findings = append(v.Findings, o.findingOf(x))
	}
	var err error
	if !o.passed() {
		if v.Findings, err = o.withConflict(v.Findings, open); err != nil {
			return v, err
		}
	}

	report := o.Report
	if x := o.WrongResponse(); x != nil {
		v.Findings = append(v.Findings, tracepage.Finding{Property: x.Property, Event: x.Event, Time: o.Virtual,
			Text: x.Detail})
		report = nil // It would report the same response again.
	}
	// With adds what the linearizability checker has found.
	if v, err = v.With(report, open); err != nil {
		return v, err
	}
	// If some order explains the responses, though not that of the slots, only SlotOrder is broken.
	for i, f := range v.Findings {
		if f.Property == Linearizability && o.onlySlotsFail {
			v.Findings[i].Property, v.Title = SlotOrder, strings.Replace(v.Title, Linearizability, SlotOrder, 1)
		}
	}
	if BreaksOnlyRules(v) {
		v.Title += " (a rule of today's design; this run shows no harm)"
	}
	return v, nil
}

// BreaksOnlyRules reports whether a verdict has a broken rule, and no harm.
func BreaksOnlyRules(v tracepage.Verdict) bool {
	has := func(class func(string) bool) bool {
		return slices.ContainsFunc(v.Findings, func(f tracepage.Finding) bool {
			return class(cmp.Or(f.Invariant, f.Property))
		})
	}
	return has(IsRule) && !has(IsHarm)
}

// withConflict adds the step in which a slot is first decided twice, if there is one. The simulator
// notices it only when a node executes the second value, which may be much later, or never.
// The finding is one of Agreement if the run also shows harm to safety, or a broken invariant of
// that name. Otherwise only the rule OneValueChosen is broken.
func (o *Outcome) withConflict(findings []tracepage.Finding,
	open func() (*trace.Reader, error)) ([]tracepage.Finding, error) {
	r, err := open()
	if err != nil {
		return nil, err
	}
	defer r.Close()

	var run ballots.Run
	for run.Conflict == nil {
		e, err := r.Next()
		if err != nil { // a bug can make the trace contradict itself, so report the findings so far
			return findings, nil
		}
		run.Follow(&e)
	}
	first := run.Conflict
	findings = slices.DeleteFunc(findings, func(f tracepage.Finding) bool {
		isEarlier := f.Event != 0 && f.Event < first.Event
		return f.Property == ballots.Agreement && !isEarlier // the conflict replaces it
	})
	if slices.ContainsFunc(findings, func(f tracepage.Finding) bool { return f.Property == ballots.Agreement }) {
		return findings, nil // a node has executed a value that was never decided
	}
	conflict := tracepage.Finding{Property: ballots.Agreement, Event: first.Event, Time: first.Time, Text: first.Text}
	harmsSafety := o.ShowsHarm() && o.Stuck == nil
	breaksAgreement := harmsSafety || slices.Contains(o.BrokenInvariants(), ballots.Agreement)
	if !breaksAgreement {
		conflict.Property = OneValueChosen
	}
	return append(findings, conflict), nil
}
