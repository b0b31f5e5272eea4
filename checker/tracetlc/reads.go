package tracetlc

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// Trace.tla checks the property ReadsSeeAll: a read sees all slots that any node had executed when
// the read began. For that it keeps two variables. "reached" is the slot up to which the most
// advanced node has ever executed, and "reads" remembers what reached was when each read began.
//
// A read usually begins with the action Read. But while one read is in flight, a node may ask
// ahead: AskAhead begins a further read, and a later Read with that number only turns to it.
//
// TLC checks a trace in segments, and a segment must start with the right value of reads. So this
// file computes that value in Go.

// nodeReads is one node's part of the variable reads.
type nodeReads struct {
	current begunRead
	ahead   []begunRead // begun by AskAhead, oldest first
}

type begunRead struct {
	number  uint64
	reached paxos.Slot // source.reached when the read began
}

// apply mirrors ReadsAfter of Trace.tla. A node gives up the reads ahead that it passes over, and
// all of them when it restarts.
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
func (s *source) lastRead(a paxos.Address) string {
	w, reads := s.writer, &s.nodes[a].reads
	var ahead []string
	for _, b := range reads.ahead {
		ahead = append(ahead, w.read(a, b.number)+" :> "+w.slot(b.reached))
	}
	return fmt.Sprintf("LastRead(%s, %s, %s)", w.number(w.begun[a]), w.slot(reads.current.reached), table(ahead))
}
