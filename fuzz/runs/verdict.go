package runs

import (
	"multipaxos/checker/page"
	"multipaxos/impl/trace"
)

// Judged returns the verdict in the form that programs and the trace page read. open opens the
// trace of the run.
func (o *Outcome) Judged(open func() (*trace.Reader, error)) (page.Verdict, error) {
	v := page.Verdict{Title: page.AllWell, Command: o.Command()}
	if o.Refinement != nil {
		v.Findings = append(v.Findings, page.WrongStep(o.Refinement))
	}
	if x := o.Violation; x != nil {
		f := page.Finding{Property: x.Property, Event: x.Event, Text: x.Detail}
		if !o.keepGoing {
			f.Time = o.Virtual // the violation ended the run
		}
		v.Findings = append(v.Findings, f)
	}
	if x := o.Anomaly; x != nil {
		v.Findings = append(v.Findings, page.Finding{Property: x.Property, Event: x.Event, Time: o.Virtual,
			Text: x.Detail})
		return v.With(nil, open)
	}
	return v.With(o.Report, open)
}
