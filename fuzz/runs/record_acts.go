package runs

import (
	"slices"
	"sync/atomic"

	"multipaxos/impl/sim"
)

// A search does not know its schedule in advance: its sim.Scheduler looks at the cluster, and then
// chooses the next act, such as a delivery or a crash. This file writes those acts down, so that a
// run that fails can be repeated, shrunk and saved without the search.

// Record runs the schedule's cluster with the acts that a Scheduler chooses, as RunBy does.
// Outcome.Schedule then has those acts, and so repeats the run. The faults end after MaxActs at the
// latest.
func (s Schedule) Record(scheduler sim.Scheduler) (*Outcome, error) {
	r := &actRecorder{Scheduler: scheduler}
	// A probe checks progress on a copy of the cluster, and only the real roles can be copied, not
	// those of Schedule.Roles. A probe also writes steadily, so a node that is behind could never
	// catch up if CatchupWindow limited it to a few decisions at a time.
	canProbe := s.Roles.Acceptor == nil && s.CatchupWindow == 0
	if s.ProbeEvery > 0 && canProbe {
		return s.recordWithProbes(r)
	}
	o, err := s.RunBy(r, nil)
	if err != nil {
		return nil, err
	}
	o.Schedule.Acts = r.Acts()
	// Count the acts that led to the first step that the specification forbids.
	if wrong := o.WrongStep(); wrong != nil {
		o.ActsToWrongStep, _ = slices.BinarySearch(r.events, wrong.Seq)
	}
	return o, nil
}

// An actRecorder is a Scheduler that passes on the acts of another, and keeps them.
type actRecorder struct {
	sim.Scheduler
	acts    []sim.Act
	events  []uint64     // the length of the trace before each act, if there is a trace
	decided atomic.Int64 // raised after each append to acts, so that another goroutine may read them
}

func (r *actRecorder) Next(v sim.View) (sim.Act, bool) {
	a, ok := r.Scheduler.Next(v)
	if ok = ok && len(r.acts) < MaxActs-1; ok {
		r.acts = append(r.acts, a.Canonical())
		r.decided.Add(1)
		if events := v.Events(); events > 0 {
			r.events = append(r.events, events)
		}
	}
	return a, ok
}

// Acts returns the acts so far. It is called from another goroutine if a step does not return.
func (r *actRecorder) Acts() []sim.Act {
	r.decided.Load() // This synchronizes with Next.
	if n := len(r.acts); n > 0 && r.acts[n-1] == (sim.Act{}) {
		// The zero act lets the earliest event happen. Schedule.Canonical removes such acts from
		// the end, and the faults would then end earlier. A last Mend, which restores all links,
		// prevents that. It changes nothing, because the end of the faults restores all links
		// anyway.
		return append(r.acts, sim.Act{Kind: sim.Mend})
	}
	return r.acts
}
