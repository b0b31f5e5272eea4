package refine

import (
	"errors"
	"fmt"
	"io"

	"multipaxos/impl/trace"
)

// Result is the result of validating a trace.
type Result struct {
	Summary   trace.Summary
	Verdict   *Verdict         // nil if each event is a step of the specification
	Violation *trace.Violation // a violation of the rules that every trace must obey, or nil

	// Unproved is the first event that was not checked against the proved core, or 0. The proof
	// does not cover a run of an earlier release once two disks of a member have used the same
	// ballot.
	Unproved uint64
}

// File validates the trace in a file: its format, the rules that every trace must obey, and each
// event against the specification. An error means that the file is unreadable, or names an unknown
// state machine.
func File(path string) (Result, error) {
	r, err := trace.Open(path)
	if err != nil {
		return Result{}, err
	}
	defer func() { _ = r.Close() }()
	v, err := New(r.Header())
	if err != nil {
		return Result{}, fmt.Errorf("%s:1: %w", path, err)
	}
	var result Result
	result.Summary, err = trace.ValidateEach(r, func(e *trace.Event) { result.Verdict = v.Step(e) })
	result.Unproved = v.core.Skipped()
	if errors.As(err, &result.Violation) {
		return result, nil
	}
	if err == nil {
		result.Verdict = v.End()
	}
	return result, err
}

// diagramEvents is the number of events that a sequence diagram shows before the wrong one.
const diagramEvents = 30

// Write describes the verdict, and draws the run up to the event.
func (v *Verdict) Write(w io.Writer, path string) error {
	if _, err := io.WriteString(w, v.Report(path)+"\n"); err != nil {
		return err
	}
	r, err := trace.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	return trace.Ladder(w, r, v.Around(diagramEvents))
}
