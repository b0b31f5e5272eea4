package tracetlc

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// nodeReads follows the variable reads of Trace.tla, so that a segment can start from it.
type nodeReads struct {
	current begunRead
	ahead   []begunRead
}

type begunRead struct {
	number  uint64
	reached paxos.Slot // source.reached at its first Ask
}

// apply mirrors ReadsAfter.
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

// lastRead writes the reads of a node.
func (s *source) lastRead(a paxos.Address) string {
	w, reads := s.writer, &s.nodes[a].reads
	var ahead []string
	for _, b := range reads.ahead {
		ahead = append(ahead, w.read(a, b.number)+" :> "+w.slot(b.reached))
	}
	return fmt.Sprintf("LastRead(%s, %s, %s)", w.number(w.begun[a]), w.slot(reads.current.reached), table(ahead))
}
