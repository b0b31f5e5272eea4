package tracetlc

// This file lets a segment start with the whole past of its run. A segment is a part of a trace
// that TLC checks separately, and it usually starts with only the messages in flight. But a
// property that a user has added may read all messages ever sent, all answers, or the number of
// crashes. If Source.Whole is set, the events from Source.From to Source.To form one segment, and
// this file collects those values from the earlier events.

import (
	"maps"
	"math"
	"slices"
	"strconv"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// A past holds the messages, answers and restarts before an event.
type past struct {
	before            uint64          // the sequence number of that event
	messages, answers map[string]bool // sets of TLA+ texts
	crashes           int
}

// wholeSegmentSize returns the length of the segment that begins with the event seq. There are at
// most three segments: the events before From, those from From to To, and the rest.
func (source Source) wholeSegmentSize(seq uint64) int {
	switch {
	case seq < source.From:
		return int(source.From - seq)
	case seq <= source.To:
		return int(source.To - seq + 1)
	}
	return math.MaxInt
}

// recordPast adds an event to the past. p is the event's node before the event.
func (s *splitter) recordPast(e *trace.Event, p *nodeState) {
	if s.past == nil || e.Seq >= s.past.before {
		return
	}
	for _, m := range e.Sent {
		if _, stalled := m.Message.(paxos.Stalled); !stalled { // the specification has no Stalled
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

// addTo adds the past, if there is one, to the start of a segment. newNode is a TLA+ expression for
// the initial state of a node n. The messages that a node sends in that state belong to the past
// too.
func (p *past) addTo(start *record, newNode string) {
	if p != nil {
		sent := slices.Sorted(maps.Keys(p.messages))
		start.add("msgs", list("UNION {"+newNode+`.out : n \in Nodes} \cup {`, sent, "}"))
		start.add("answers", list("UNION {", slices.Sorted(maps.Keys(p.answers)), "}"))
		start.add("crashes", strconv.Itoa(p.crashes))
	}
}
