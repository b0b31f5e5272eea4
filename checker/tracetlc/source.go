package tracetlc

// This file says where the events of a trace come from: a file, or a list in memory. A trace may be
// read more than once, to locate a violation or to compare two validators.

import (
	"io"

	"multipaxos/impl/trace"
)

// Source is a trace to validate. Open may be called several times. The function that it returns
// iterates over the events, and ends with io.EOF.
type Source struct {
	Name   string
	Header trace.Header
	Open   func() (next func() (trace.Event, error), err error)

	// TLC checks a trace in segments, which are runs of consecutive events. Only segments with
	// events between the sequence numbers From and To are validated. 0 means no limit.
	From, To uint64

	// Whole makes exactly those events one segment, which starts with all earlier messages and
	// answers of the run, and not only with the messages in flight. The built-in invariants would
	// take too long on those, so they are left out unless From is 0.
	Whole bool
}

// File returns the trace in a file as a source.
func File(path string) (Source, error) {
	r, err := trace.Open(path)
	if err != nil {
		return Source{}, err
	}
	defer r.Close()
	return Source{Name: path, Header: r.Header(), Open: func() (func() (trace.Event, error), error) {
		r, err := trace.Open(path)
		if err != nil {
			return nil, err
		}
		return func() (trace.Event, error) {
			e, err := r.Next()
			if err != nil {
				_ = r.Close()
			}
			return e, err
		}, nil
	}}, nil
}

// Events returns events in memory as a source.
func Events(name string, h trace.Header, events []trace.Event) Source {
	return Source{Name: name, Header: h, Open: func() (func() (trace.Event, error), error) {
		i := 0
		return func() (trace.Event, error) {
			if i == len(events) {
				return trace.Event{}, io.EOF
			}
			i++
			return events[i-1], nil
		}, nil
	}}
}
