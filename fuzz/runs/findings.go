package runs

import (
	"cmp"
	"slices"
	"strings"

	"multipaxos/checker/tracepage"
	"multipaxos/checker/tracepage/suspect"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/sim/probe"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
	"multipaxos/internal/system/stall"
)

// This file turns the failures of an [Outcome] into findings, the form in which verdict.json and
// the trace page have them. A finding names a violated property and the event of the trace at which
// it shows. The findings say more than Outcome.Failures, because they may read the trace again: for
// example, they include the step that decided a slot twice, which the simulator does not see.

// Judged returns the findings of the run, from cause to effect, with a title. open opens its trace.
func (o *Outcome) Judged(open func() (*trace.Reader, error)) (v tracepage.Verdict, err error) {
	v = tracepage.Verdict{Title: tracepage.AllWell, Command: o.Command(), Findings: o.findingsOfSteps()}
	if !o.passed() {
		if v.Findings, err = o.withConflict(v.Findings, open); err != nil {
			return v, err
		}
	}
	if v, err = o.withHistory(v, open); err != nil {
		return v, err
	}
	if BreaksOnlyRules(v) {
		v.Title += " (a rule of today's design; this run shows no harm)"
	}
	return v, nil
}

// findingsOfSteps returns what the validator and the simulator have found during the run.
func (o *Outcome) findingsOfSteps() (findings []tracepage.Finding) {
	if o.WrongStep() != nil {
		findings = append(findings, tracepage.WrongStep(o.WrongStep()))
	}
	// If harm followed, the dropped rules that the run broke show how it came about.
	if o.ShowsHarm() {
		for _, rule := range o.Rules {
			if rule.Event != 0 {
				finding := tracepage.Finding{Property: rule.Property, Event: rule.Event, Text: rule.Detail}
				findings = append(findings, finding)
			}
		}
	}
	for violation := o.Violation(); violation != nil; violation = violation.Next {
		findings = append(findings, o.findingOf(violation))
	}
	return findings
}

// withHistory adds what the checks of the history have found, and sets the title.
func (o *Outcome) withHistory(v tracepage.Verdict, open func() (*trace.Reader, error)) (tracepage.Verdict, error) {
	if wrong := o.WrongResponse(); wrong != nil {
		v.Findings = append(v.Findings,
			tracepage.Finding{Property: wrong.Property, Event: wrong.Event, Time: o.Virtual, Text: wrong.Detail})
		return v.With(nil, open) // o.Report would name the same response again
	}
	v, err := v.With(o.Report, open)
	if err != nil || !o.onlySlotsFail {
		return v, err
	}
	// Verdict.With calls each violation in a report one of Linearizability. But here some order
	// explains the responses, though not that of the slots.
	for i, f := range v.Findings {
		if f.Property == Linearizability {
			v.Findings[i].Property = SlotOrder
			v.Title = strings.Replace(v.Title, Linearizability, SlotOrder, 1)
		}
	}
	return v, nil
}

// BreaksOnlyRules reports whether a verdict has a broken rule, and no harm.
func BreaksOnlyRules(v tracepage.Verdict) bool {
	has := func(isOfClass func(property string) bool) bool {
		return slices.ContainsFunc(v.Findings, func(f tracepage.Finding) bool {
			return isOfClass(cmp.Or(f.Invariant, f.Property))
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

// findingOf describes a violation, with the suspects: the functions that are most likely at fault.
// They come from the stack of a panic, or from the symptoms of a stuck cluster.
func (o *Outcome) findingOf(x *sim.Violation) tracepage.Finding {
	f := tracepage.Finding{Property: x.Property, Event: x.Event, Text: x.Detail}
	if !o.KeepGoing {
		f.Time = o.Virtual // the violation ended the run
	}

	frames := suspect.Frames(x.Stack)
	isStuck := slices.Contains([]string{sim.Progress, "Liveness", "Budget"}, CheckOf(x.Property))
	switch {
	case len(frames) > 0:
		for _, frame := range frames {
			f.Stack = append(f.Stack, frame.String())
		}
		f.Suspects = suspect.FindPanic(frames)
		f.Code = f.Stack[:1:1]
	case x.Stack != "": // there is a stack, but none of its frames was recognized
		f.Stack = []string{stall.Unreadable}
	case isStuck && o.Stuck != nil && o.WrongStep() == nil: // a step that the spec forbids would be the cause
		f.Suspects = suspect.FindStuck(symptomsOf(o.Stuck))
		f.Code = suspect.Code(f.Suspects)
	}
	// The helpers are the functions on whose results the suspects rely.
	f.Helpers = suspect.Helpers(f.Suspects)
	return f
}

// symptomsOf returns the facts about a stuck cluster that point to code.
func symptomsOf(r *probe.Report) (s suspect.Stuck) {
	for _, t := range r.LostTimers {
		s.LostTimers = append(s.LostTimers, suspect.Timer{Role: t.Role, Kind: t.Kind, Flag: t.Flag})
	}
	s.HasHeartbeats = slices.ContainsFunc(r.Repeats, func(x probe.Repeat) bool {
		_, ok := x.Message.(paxos.Active) // Active is the leader's heartbeat
		return ok
	})
	return s
}
