package runs

import (
	"fmt"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/refine"
	"multipaxos/checker/tracepage"
	"multipaxos/impl/trace"
)

// A Recording is the finished run of a scenario, a handwritten script. Recording.Save checks such a
// run thoroughly, and draws its pages. This file has the quick check, for a caller that only needs
// to know whether the run has failed.

// Check validates the trace, and checks the responses against their slots. It describes the first
// failure in a line, and returns "" if there is none. Unlike [Recording.Save], it writes no file.
//
// Check does not search for an order of the calls, which is exponential in the number of open ones.
// If there is no such order, the driver of the scenario must say so in r.Violation.
func (r Recording) Check() (failure string, err error) {
	findings, err := r.findings()
	failure, _, _ = strings.Cut(describeFindings(findings), "\n")
	return failure, err
}

// findings returns the finding of the first check that fails, or none.
func (r Recording) findings() ([]tracepage.Finding, error) {
	if x := r.Violation; x != nil {
		return []tracepage.Finding{{Property: x.Property, Text: x.Detail, Event: x.Event}}, nil
	}
	if r.Trace != "" {
		events, err := trace.Read(strings.NewReader(r.Trace), "trace.ndjson")
		if err != nil {
			return nil, err
		}
		switch result, err := refine.Events(events, "trace.ndjson"); {
		case err != nil:
			return nil, err
		case result.Verdict != nil: // a step that the specification forbids
			return []tracepage.Finding{tracepage.WrongStep(result.Verdict)}, nil
		case result.Violation != nil:
			return []tracepage.Finding{{Property: "Trace", Text: result.Violation.Error()}}, nil
		}
	}
	if r.WhyNoVerdict != "" || len(r.History.Events) == 0 {
		return nil, nil
	}
	if err := linear.Validate(r.History); err != nil {
		return nil, err
	}
	// Certificate replays the operations in the order of their slots.
	if verdict, bad := linear.Certificate(r.History, linear.Options{}); verdict == linear.Violation {
		text := fmt.Sprintf("the responses break the rule %s in slot %d", bad.Rule, bad.Slot)
		return []tracepage.Finding{{Property: Linearizability, Text: text}}, nil
	}
	return nil, nil
}
