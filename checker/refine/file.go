package refine

import (
	"errors"
	"fmt"
	"io"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file validates a stored trace from start to end, and prints the verdict with a sequence
// diagram. A run in progress uses a [Validator] directly.

// Result is the result of validating a trace.
type Result struct {
	Summary   trace.Summary
	Verdict   *Verdict         // nil if each event is a step of the specification
	Violation *trace.Violation // a violation of the rules that every trace must obey, or nil

	// Unproved is the first event in which a disk uses a ballot of another disk of its member, or
	// 0. A member gets a new disk when it loses its old one, and releases before 4 let it then
	// repeat a ballot. The safety proof does not cover the rest of such a run.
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
	return Events(r, path)
}

// Events is like [File], for a trace that is open. The path is for errors.
func Events(r *trace.Reader, path string) (Result, error) {
	v, err := New(r.Header())
	if err != nil {
		return Result{}, fmt.Errorf("%s:1: %w", path, err)
	}
	var result Result
	users := ballotUsers{first: map[paxos.Ballot]paxos.DiskID{}}
	result.Summary, err = trace.ValidateEach(r, func(e *trace.Event) {
		if result.Verdict = v.Step(e); result.Verdict == nil && result.Unproved == 0 && users.reusesBallot(e) {
			result.Unproved = e.Seq
		}
	})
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

// ballotUsers remembers which disk started phase 1 in each ballot, for Result.Unproved.
type ballotUsers struct {
	disks [paxos.MaxAddress + 1]paxos.DiskID // the current disk of each node
	first map[paxos.Ballot]paxos.DiskID      // the disk that used each ballot first
}

// reusesBallot reports whether the event's node runs phase 1 in a ballot that another disk has used
// first. Call it for each valid event, because it learns the disks from the nodes' starts, which
// are the events with Durable.
func (u *ballotUsers) reusesBallot(e *trace.Event) bool {
	if e.Durable != nil {
		u.disks[e.Node] = e.Durable.Disk
	}
	if !e.IsStep() || e.State.Scout == nil {
		return false
	}
	ballot, disk := e.State.Scout.BallotNum, u.disks[e.Node]
	if u.first[ballot] == 0 {
		u.first[ballot] = disk
	}
	return u.first[ballot] != disk
}
