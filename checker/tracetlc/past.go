package tracetlc

import (
	"maps"
	"math"
	"slices"
	"strconv"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// A past holds what the start of a segment usually omits: all messages, responses and restarts
// before an event. With it, one step of a long trace can be replayed for any property.
type past struct {
	before            uint64
	messages, answers map[string]bool // as TLA+
	crashes           int
}

// wholeSize returns the length of the segment that begins with an event; see [Source.Whole].
func (from Source) wholeSize(seq uint64) int {
	switch {
	case seq < from.From:
		return int(from.From - seq)
	case seq <= from.To:
		return int(from.To - seq + 1)
	}
	return math.MaxInt
}

// recordPast adds an event to the past. p is the event's node before the event.
func (s *source) recordPast(e *trace.Event, p *nodeState) {
	if s.past == nil || e.Seq >= s.past.before {
		return
	}
	for _, m := range e.Sent {
		if _, stalled := m.Message.(paxos.Stalled); !stalled {
			s.past.messages[s.writer.message(m.Envelope)] = true
		}
	}
	if e.Answers != nil {
		s.past.answers[s.writer.answers(e.Answers)] = true
	}
	if e.Action == trace.Start && p.Started {
		s.past.crashes++
	}
}

// addTo adds the past, if there is one, to the start of a segment. newNode is the first state of
// the node n, whose messages belong to the past too.
func (p *past) addTo(start *record, newNode string) {
	if p != nil {
		sent := slices.Sorted(maps.Keys(p.messages))
		start.add("msgs", list("UNION {"+newNode+`.out : n \in Nodes} \cup {`, sent, "}"))
		start.add("answers", list("UNION {", slices.Sorted(maps.Keys(p.answers)), "}"))
		start.add("crashes", strconv.Itoa(p.crashes))
	}
}
