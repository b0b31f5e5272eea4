package ballots

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// A Run builds the Record of all promises and votes from the events of a trace, and remembers the
// first event in which a slot is decided twice. The zero value is ready for use.
type Run struct {
	Record
	Conflict *Conflict // nil as long as Agreement holds

	reached paxos.Slot                         // some node has executed all slots below this one
	disks   [paxos.MaxAddress + 1]paxos.DiskID // the disk on which each node started last
}

// A Conflict is the first breach of Agreement, with the number and the time of its event.
type Conflict struct {
	Breach
	Event uint64
	Time  time.Duration
}

// Follow adds the next event. It returns a slot for each new value that the event decides.
func (r *Run) Follow(e *trace.Event) []paxos.Slot {
	if !e.IsStep() {
		return nil
	}
	if e.Durable != nil { // the node starts
		r.disks[e.Node] = e.Durable.Disk
	}
	if replica := e.State.Replica; replica != nil && replica.Slot > r.reached {
		r.reached, r.Voters = replica.Slot, slices.Clone(replica.Voters)
	}

	s := Step{Node: e.Node, Disk: r.disks[e.Node], Acceptor: e.State.Acceptor, Leader: e.State.Leader}
	if e.Message != nil {
		s.Received = e.Message.Message
	}
	for _, m := range e.Sent {
		s.Sent = append(s.Sent, m.Envelope)
	}
	for _, b := range r.Add(s) {
		if b.Rule == Agreement && r.Conflict == nil {
			r.Conflict = &Conflict{b, e.Seq, e.Time}
		}
	}
	return r.newlyDecided
}
