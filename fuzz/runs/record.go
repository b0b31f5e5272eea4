package runs

import (
	"slices"
	"sync/atomic"

	"multipaxos/impl/sim"
)

// Record is like RunBy, and Outcome.Schedule has the acts that the Scheduler chose, so that it
// repeats the run. The faults end after MaxActs at the latest.
func (s Schedule) Record(scheduler sim.Scheduler) (*Outcome, error) {
	r := &recorder{Scheduler: scheduler}
	// Other roles cannot be copied. And with a window of a few decisions, a node that is behind
	// cannot keep up with a probe's steady writes.
	if s.ProbeEvery > 0 && s.Roles.Acceptor == nil && s.CatchupWindow == 0 {
		return s.recordWithProbes(r)
	}
	o, err := s.RunBy(r, nil)
	if err != nil {
		return nil, err
	}
	o.Schedule.Acts = r.Acts()
	if o.WrongStep() != nil {
		o.ActsToWrongStep, _ = slices.BinarySearch(r.events, o.WrongStep().Seq)
	}
	return o, nil
}

// recorder records the acts of another Scheduler.
type recorder struct {
	sim.Scheduler
	acts    []sim.Act
	events  []uint64     // the length of the trace before each act, if there is a trace
	decided atomic.Int64 // synchronizes acts with the method Acts
}

func (r *recorder) Next(v sim.View) (sim.Act, bool) {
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
func (r *recorder) Acts() []sim.Act {
	r.decided.Load()
	if n := len(r.acts); n > 0 && r.acts[n-1] == (sim.Act{}) {
		// Canonical would remove the trailing zeros, and the faults would end earlier. All links
		// are restored at this point anyway.
		return append(r.acts, sim.Act{Kind: sim.Mend})
	}
	return r.acts
}
