package propertysearch

// This file turns a sampled run into one that can be saved and replayed.

import (
	"bytes"

	"multipaxos/checker/predicate"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/triage"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
)

// simulatedRun is the name of a sampled run's trace in messages.
const simulatedRun = "a simulated run"

// A SavedRun is a run that chooses nothing after its last event, and its trace.
type SavedRun struct {
	Run   runs.Repro
	Trace []byte
}

// withWatcher returns a copy of r that has the watcher, and ends after the event last unless last
// is 0.
func withWatcher(r runs.Repro, watcher predicate.NewWatcher, last uint64) runs.Repro {
	r.Simulation.ExtraCheck, r.Simulation.StopAfterEvent, r.Simulation.SkipLinearizability = watcher, last, true
	if r.Schedule != nil {
		r.Schedule = new(r.Schedule.Canonical())
		r.Schedule.ExtraCheck, r.Schedule.StopAfterEvent, r.Schedule.SkipLinearizability = watcher, last, true
	}
	return r
}

// reproOf returns the schedule of a sampled run, or the choices that its seed has made.
func reproOf(o *runs.Outcome) runs.Repro {
	plain := *o
	plain.ExtraCheck, plain.SkipLinearizability = nil, true
	r, _ := triage.ReproOf(&plain) // The run has been done before, without an error.
	return withWatcher(r, nil, 0)
}

// recordUpTo repeats the run r, and records it up to the event last, or wholly if last is 0.
func recordUpTo(r runs.Repro, last uint64) (SavedRun, error) {
	r = withWatcher(r, nil, last)
	if r.Schedule != nil {
		o, err := r.Schedule.Record(runs.Follow(r.Schedule.Acts))
		if err != nil {
			return SavedRun{}, err
		}
		r.Schedule = o.Schedule
	} else {
		choices := &sim.Recording{Chooser: &sim.Recorded{Choices: r.Choices}}
		if _, err := r.Simulation.RunWith(choices, nil, nil); err != nil {
			return SavedRun{}, err
		}
		r.Choices = choices.Choices
	}
	var text bytes.Buffer
	_, err := r.Run(&text)
	return SavedRun{Run: r, Trace: text.Bytes()}, err
}

// sourceOf returns the trace of recordUpTo(r, last) as a source for TLC.
func sourceOf(r runs.Repro, last uint64) (tracetlc.Source, error) {
	saved, err := recordUpTo(r, last)
	if err != nil {
		return tracetlc.Source{}, err
	}
	first, err := trace.Read(bytes.NewReader(saved.Trace), simulatedRun)
	if err != nil {
		return tracetlc.Source{}, err
	}
	open := func() (func() (trace.Event, error), error) {
		reader, err := trace.Read(bytes.NewReader(saved.Trace), simulatedRun)
		return reader.Next, err
	}
	return tracetlc.Source{Name: simulatedRun, Header: first.Header(), Open: open}, nil
}
