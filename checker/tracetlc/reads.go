package tracetlc

// This file computes a part of the state in which a segment of a trace starts: the variable "reads"
// of spec/Trace.tla.
//
// That module checks ReadsSeeAll: a read sees all slots that any node had executed when the read
// began. For that it keeps two variables. "reached" is the slot up to which the most advanced node
// has ever executed, and "reads" remembers what reached was when each read began.
//
// A read usually begins with the action Read. But while one read is in flight, a node may ask
// ahead: AskAhead begins a further read, and a later Read with that number only makes it the
// current one.

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// nodeReads is one node's part of the variable reads.
type nodeReads struct {
	current begunRead   // the read whose responses the node counts
	ahead   []begunRead // begun by AskAhead, oldest first
}

type begunRead struct {
	number  uint64
	reached paxos.Slot // splitter.reached when the read began
}

// apply mirrors ReadsAfter of Trace.tla. When a read becomes the current one, the node gives up all
// that it asked ahead before that read. A restart gives up all of them.
func (r *nodeReads) apply(e *trace.Event, reached paxos.Slot) {
	switch e.Action {
	case trace.AskAhead:
		r.ahead = append(r.ahead, begunRead{e.Read, reached})
	case trace.BeginRead:
		if i := slices.IndexFunc(r.ahead, func(b begunRead) bool { return b.number == e.Read }); i >= 0 {
			r.current, r.ahead = r.ahead[i], r.ahead[i+1:]
		} else {
			r.current, r.ahead = begunRead{e.Read, reached}, nil
		}
	case trace.Start:
		r.ahead = nil
	}
}

// lastRead writes a node's part of reads in TLA+. In this example, the node has begun three reads.
// The current one began when reached was 5, and read 3 was asked ahead when reached was 7:
//
//	LastRead(3, 5, (3 :> 7))
func (s *splitter) lastRead(a paxos.Address) string {
	w, reads := s.writer, &s.nodes[a].reads
	var ahead []string
	for _, b := range reads.ahead {
		ahead = append(ahead, w.read(a, b.number)+" :> "+w.slot(b.reached))
	}
	return fmt.Sprintf("LastRead(%s, %s, %s)", w.number(w.readCounts[a]), w.slot(reads.current.reached), table(ahead))
}
