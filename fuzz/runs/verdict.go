package runs

import (
	"slices"

	"multipaxos/checker/tracepage"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
)

// Judged returns the verdict in the form that programs and the trace page read. open opens the
// trace of the run.
func (o *Outcome) Judged(open func() (*trace.Reader, error)) (tracepage.Verdict, error) {
	v := tracepage.Verdict{Title: tracepage.AllWell, Command: o.Command()}
	if o.Refinement != nil {
		v.Findings = append(v.Findings, tracepage.WrongStep(o.Refinement))
	}
	for x := o.Violation; x != nil; x = x.Next {
		v.Findings = append(v.Findings, o.findingOf(x))
	}
	if o.Failure() != "" {
		var err error
		if v.Findings, err = withConflict(v.Findings, open); err != nil {
			return v, err
		}
	}
	if x := o.Anomaly; x != nil {
		v.Findings = append(v.Findings, tracepage.Finding{Property: x.Property, Event: x.Event, Time: o.Virtual,
			Text: x.Detail})
		return v.With(nil, open)
	}
	return v.With(o.Report, open)
}

// withConflict adds the step in which a slot is first decided twice, if there is one. The simulator
// notices that only when a node executes the second value, which may be much later, or never.
func withConflict(findings []tracepage.Finding, open func() (*trace.Reader, error)) ([]tracepage.Finding, error) {
	r, err := open()
	if err != nil {
		return nil, err
	}
	defer r.Close()

	var run ballots.Run
	for run.Conflict == nil {
		e, err := r.Next()
		if err != nil { // a bug can make the trace contradict itself, which must not cost the report
			return findings, nil
		}
		run.Follow(&e)
	}
	c := run.Conflict
	findings = slices.DeleteFunc(findings, func(f tracepage.Finding) bool {
		return f.Property == ballots.Agreement && (f.Event == 0 || f.Event >= c.Event)
	})
	if slices.ContainsFunc(findings, func(f tracepage.Finding) bool { return f.Property == ballots.Agreement }) {
		return findings, nil // a node has executed a value that was never decided
	}
	conflict := tracepage.Finding{Property: ballots.Agreement, Event: c.Event, Time: c.Time, Text: c.Text}
	return append(findings, conflict), nil
}
