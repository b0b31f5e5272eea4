package command

import (
	"io"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
)

// runAgainstRelease7 runs a schedule, and returns the first event that release 7 would not have
// made, or 0. A schedule has neither a release nor results, so it cannot be known to be outdated.
func runAgainstRelease7(r runs.Repro) (o *runs.Outcome, changed uint64, err error) {
	events, traceTo := io.Pipe()
	found := make(chan uint64)
	go func() {
		seq := firstRejectedByRelease7(events)
		_, _ = io.Copy(io.Discard, events) // the run must not block
		found <- seq
	}()
	o, err = r.Run(traceTo)
	_ = traceTo.Close() // it never fails
	changed = <-found

	if err != nil || o.Refinement != nil && o.Refinement.Seq <= changed {
		return o, 0, err // a bug is no change of the protocol
	}
	return o, changed, nil
}

// firstRejectedByRelease7 returns 0 if there is no such event in the readable part of a trace.
func firstRejectedByRelease7(events io.Reader) uint64 {
	r, err := trace.Read(events, "trace")
	if err != nil {
		return 0
	}
	defer func() { _ = r.Close() }()
	h := r.Header()
	h.Version = 9
	v, err := refine.New(h)
	if err != nil {
		return 0
	}
	for e, err := r.Next(); err == nil; e, err = r.Next() {
		if v.Step(&e) != nil {
			return e.Seq
		}
	}
	return 0
}
