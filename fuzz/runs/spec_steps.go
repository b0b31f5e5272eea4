package runs

import (
	"bytes"
	"io"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// SpecSteps returns the length of the run in steps of the specification, so that a shrunk run can
// be compared with the shortest possible one.
//
// Such a step changes a node's state or the set of sent messages. Retransmissions and the first
// start of a node do not count, and a crash and the following restart are one step.
// The count ends at the first step that the specification forbids, if there is one.
func (r Run) SpecSteps() (count int, err error) {
	var recorded bytes.Buffer
	o, err := r.Do(&recorded)
	if err != nil {
		return 0, err
	}
	wrong := o.WrongStep()
	if wrong != nil && wrong.Seq == 0 { // the run is wrong before its first event
		return 0, nil
	}
	reader, err := trace.Read(&recorded, "trace")
	if err != nil {
		return 0, err
	}
	tracker := &changeTracker{states: map[paxos.Address]Digest{}, sent: map[Digest]bool{}}
	for {
		e, err := reader.Next()
		if err == io.EOF {
			return count, nil
		} else if err != nil {
			return 0, err
		}
		if tracker.add(&e) {
			count++
		}
		if wrong != nil && e.Seq == wrong.Seq {
			return count, nil
		}
	}
}

// changeTracker tracks the node states and messages of a run so far.
type changeTracker struct {
	states map[paxos.Address]Digest // the latest state of each node
	sent   map[Digest]bool          // the messages that have been sent
}

// add records an event, and reports whether it changes a node's state or sends a new message.
func (m *changeTracker) add(e *trace.Event) bool {
	switch e.Action {
	case trace.Lose, trace.Duplicate, trace.Fault, trace.End, trace.Wipe:
		return false
	}
	changed := len(e.Answers) > 0 || e.Action == trace.Crash
	for _, sent := range e.Sent {
		key := DigestOf(sent.Envelope)
		changed = changed || !m.sent[key]
		m.sent[key] = true
	}
	var state Digest
	text, _ := e.State.MarshalJSON() // fails only for states that no trace has
	state.AddBytes(text)
	changed = changed || m.states[e.Node] != state
	m.states[e.Node] = state
	return changed && e.Action != trace.Start
}
