package sim

import (
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// An Observer receives the calls and responses of clients, the decisions of slots, and notes on
// faults, in the order in which they happen.
type Observer interface {
	Call(at time.Duration, node paxos.NodeID, client paxos.ClientID, seq uint64, input string)
	Retry(at time.Duration, node paxos.NodeID, client paxos.ClientID, seq uint64)
	Return(at time.Duration, node paxos.NodeID, a paxos.Answer)
	Abandon(at time.Duration, client paxos.ClientID, seq uint64)
	Decided(at time.Duration, slot paxos.Slot, p paxos.Proposal)
	Note(at time.Duration, node paxos.NodeID, kind, text string)
}

// ReadObserver is an Observer that also gets the responses to reads. A read has no slot of its own,
// so a.Slot is the first slot that the node had not executed.
type ReadObserver interface {
	Observer
	ReturnRead(at time.Duration, node paxos.NodeID, a paxos.Answer)
}

// The kinds of notes that an Observer gets.
const (
	NoteCrash     = "crash"
	NoteRestart   = "restart"
	NoteLeader    = "leader"
	NotePartition = "partition"
	NoteMend      = "mend" // all links are restored
	NoteSlow      = "slow"
	NoteSkew      = "skew"
	NoteHeal      = "heal" // all faults end; its text is FaultsEnd
)

// FaultsEnd is the text of the note at the end of all faults. After it, one more client
// calls at each node.
const FaultsEnd = "all faults end"

// A recorder takes what a run reports while it goes on: the events of the trace, the notes for the
// Observer, and the counters of the Result.
type recorder struct {
	clock    *timeline
	tracer   *trace.Recorder // may be nil
	observer Observer        // may be nil
	log      *eventLog       // nil unless Options.RecordEvents is set
	stats    Stats
}

// lastEvent returns the number of events in the trace so far, or 0 if the run is not traced.
func (r *recorder) lastEvent() uint64 {
	if r.tracer == nil {
		return 0
	}
	return r.tracer.Seq()
}

// note tells the Observer what has happened to a node, or to the whole cluster if a is 0.
func (r *recorder) note(a paxos.NodeID, kind, text string) {
	if r.observer != nil {
		r.observer.Note(r.clock.now, a, kind, text)
	}
}

// recordFault records a fault that changes no node's state, such as a cut link. kind is the kind of
// the note for the Observer. If it is "", only the trace gets the fault.
func (r *recorder) recordFault(a paxos.NodeID, kind, text string, change trace.Change) {
	if r.tracer != nil {
		r.tracer.Disturb(r.clock.now, a, text, change)
	}
	if kind != "" {
		r.note(a, kind, text)
	}
}

// lose records that one copy of a message will never be handled.
func (r *recorder) lose(id uint64, why string) {
	if r.tracer != nil {
		r.tracer.Lose(r.clock.now, id, why)
	}
}

// recordCopy records that one more copy of a message is in flight.
func (r *recorder) recordCopy(id uint64) {
	if r.tracer != nil {
		r.tracer.Duplicate(r.clock.now, id)
	}
}
