package propertysearch

// This file turns a sampled run into one that can be saved and replayed.

import (
	"bytes"

	"multipaxos/checker/predicate"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
)

// simulatedRun is the name of a sampled run's trace in messages.
const simulatedRun = "a simulated run"

// A SavedRun is a run that chooses nothing after its last event, and its trace.
type SavedRun struct {
	Run   runs.Run
	Trace []byte
}

// withWatcher returns a copy of r that has the watcher, and ends after the event last unless last
// is 0.
func withWatcher(r runs.Run, watcher predicate.NewWatcher, last uint64) runs.Run {
	r.ExtraCheck = watcher
	r.StopAfterEvent = last
	r.SkipLinearizability = true
	return r
}

// recordUpTo repeats the run r, and records it up to the event last, or wholly if last is 0.
func recordUpTo(r runs.Run, last uint64) (SavedRun, error) {
	r = withWatcher(r, nil, last)
	r.Record = true
	o, err := r.Do(nil)
	if err != nil {
		return SavedRun{}, err
	}
	r = o.Run
	var text bytes.Buffer
	_, err = r.Do(&text)
	return SavedRun{Run: r, Trace: text.Bytes()}, err
}

// sourceOf returns the trace of recordUpTo(r, last) as a source for TLC.
func sourceOf(r runs.Run, last uint64) (tracetlc.Source, error) {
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
