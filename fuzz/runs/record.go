package runs

import (
	"io"
	"slices"
	"sync/atomic"

	"multipaxos/impl/sim"
)

// A search does not know its acts in advance: its sim.Scheduler looks at the cluster, and then
// chooses the next one. This file writes those acts down, so that a run that fails can be repeated,
// shrunk and saved without the search.

// Follow returns a Scheduler that follows a list of acts.
func Follow(acts []sim.Act) sim.Scheduler { return &follower{acts: acts} }

type follower struct {
	acts []sim.Act
	next int // the index of the next act
}

func (f *follower) Next(sim.View) (sim.Act, bool) {
	if f.next == len(f.acts) {
		return sim.Act{}, false
	}
	f.next++
	return f.acts[f.next-1], true
}

// Recorded returns the run as a list of acts or choices, which can be saved. For a run from a seed
// or by a Scheduler, it does the run to learn that list.
func (r Run) Recorded() (Run, error) {
	if r.Source != FromSeed && r.NewScheduler == nil {
		return r, nil
	}
	r.Record = true
	o, err := r.Do(nil)
	if err != nil {
		return Run{}, err
	}
	return o.Run, nil
}

// recordActs is doActs with an outcome that has the acts.
func (r Run) recordActs(scheduler sim.Scheduler, traceTo io.Writer) (*Outcome, error) {
	recorder := &actRecorder{Scheduler: scheduler}
	if r.ProbeEvery > 0 && r.canProbe() {
		return r.recordWithProbes(recorder, traceTo)
	}
	o, err := r.doActs(recorder, traceTo)
	if err != nil {
		return nil, err
	}
	o.Acts = recorder.Acts()
	if wrong := o.WrongStep(); wrong != nil {
		o.ActsToWrongStep, _ = slices.BinarySearch(recorder.events, wrong.Seq)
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
	if !ok || len(r.acts) >= MaxActs-1 { // Acts may add one more
		return a, false
	}
	r.acts = append(r.acts, a.Canonical())
	r.decided.Add(1)
	if events := v.Events(); events > 0 {
		r.events = append(r.events, events)
	}
	return a, true
}

// Acts returns the acts so far. It is called from another goroutine if a step does not return.
func (r *actRecorder) Acts() []sim.Act {
	r.decided.Load() // This synchronizes with Next.
	if n := len(r.acts); n > 0 && r.acts[n-1] == (sim.Act{}) {
		// Run.Canonical removes zero acts from the end, and the faults would then end earlier. A
		// last Mend prevents that. It changes nothing, because the end of the faults mends all
		// links too.
		return append(r.acts, sim.Act{Kind: sim.Mend})
	}
	return r.acts
}
