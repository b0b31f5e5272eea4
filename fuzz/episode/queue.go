package episode

import (
	"bytes"
	"iter"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file keeps a copy of the simulator's pending events: messages, timers, clients' turns and
// restarts. The walker, which steers a long random run, looks at them before each of its thousands
// of acts. An act changes few events, so updating a copy costs far less than reading them all. The
// rank of an event is its position by due time.

// A queue holds the pending events that an act can select.
//
// Under go test -fuzz, each comparison in Go is a call into the fuzzer. So each event's class is a
// byte in a slice of its own, which bytes.IndexByte searches in assembly.
type queue struct {
	// These parallel slices are indexed by the rank of an event.
	events  []event
	classes []class

	messages   int                                    // how many events are messages
	remote     int                                    // how many messages are between two nodes
	byReceiver [runs.MaxNodes + 1][steer.NumKinds]int // the number of messages by receiver and kind
	lastID     uint64                                 // the highest ID of a pending message so far
}

// An event is what a walker needs to know of a pending event.
type event struct {
	id        uint64 // the simulator's ID of the pending event; later events have higher ones
	traceID   uint64 // identifies a message, and is shared by its copies
	to        paxos.Address
	kind      steer.Kind // the type of the message, such as Accept
	isMessage bool
	isRemote  bool // it is a message between two nodes
}

// A class is what a walker searches events by. It is an event's sim.PendingKind (message, timer,
// turn or restart), or one of the two constants below.
type class = byte

// withheld is the class of a message between two nodes that is late or blocked, and of the
// simulator's own events.
const withheld class = 255

// unread is the class of a new event while scan runs.
const unread class = 254

// scan brings the queue up to date. It reads new events last, when their ranks are final.
func (w *walker) scan() {
	for _, c := range w.view.Changes() {
		switch {
		case c.Rank >= len(w.events): // the change lies beyond the copy
		case c.IsNew:
			w.insertUnread(c.Rank)
		default:
			w.delete(c.Rank)
		}
	}
	ranks := min(w.view.Len(), steer.MaxRanks) // how many events an act can select
	for len(w.events) > ranks {
		w.delete(ranks)
	}
	for len(w.events) < ranks {
		w.insertUnread(len(w.events))
	}
	for rank := bytes.IndexByte(w.classes, unread); rank >= 0; rank = bytes.IndexByte(w.classes, unread) {
		w.read(rank)
	}
}

func (q *queue) insertUnread(rank int) {
	q.events = insert(q.events, rank, event{})
	q.classes = insert(q.classes, rank, unread)
}

// read copies the event of this rank from the simulator.
func (w *walker) read(rank int) {
	p := w.view.Pending(rank)
	e := event{id: p.ID, traceID: p.Message, to: p.Node}
	c := class(p.Kind)
	if m := p.Envelope.Message; m != nil {
		e.kind = steer.KindOf(m)
		e.isMessage = true
		e.isRemote = p.Envelope.From != p.Node
		w.lastID = max(w.lastID, p.ID)
	} else if p.Kind == sim.Message { // The simulator's own events have that Kind too.
		c = withheld
	}
	w.count(&e, 1)
	w.events[rank] = e
	w.classes[rank] = c
	w.classify(rank)
}

// insert is slices.Insert without the comparisons that it needs for several values.
func insert[T any](list []T, i int, value T) []T {
	list = append(list, value)
	copy(list[i+1:], list[i:])
	list[i] = value
	return list
}

// classify notes whether a message between two nodes is withheld: it is late, blocked or a copy.
// When one of these changes, classify must be called for each event that the change affects.
func (w *walker) classify(rank int) {
	switch e := &w.events[rank]; {
	case !e.isRemote:
	case e.id <= w.phase.lastLateID || w.phase.blocked[e.kind].Has(e.to) || w.copies[e.traceID]:
		w.classes[rank] = withheld
	default:
		w.classes[rank] = class(sim.Message)
	}
}

// ranksOf yields the ranks of the events of one class. That leaves out withheld messages.
func (q *queue) ranksOf(wanted sim.PendingKind) iter.Seq[int] {
	return func(yield func(int) bool) {
		for rank := 0; ; rank++ {
			skipped := bytes.IndexByte(q.classes[rank:], class(wanted))
			rank += skipped
			if skipped < 0 || !yield(rank) {
				return
			}
		}
	}
}

func (q *queue) delete(rank int) {
	q.count(&q.events[rank], -1)
	q.events = append(q.events[:rank], q.events[rank+1:]...)
	q.classes = append(q.classes[:rank], q.classes[rank+1:]...)
}

// count adds n, which is 1 or -1, to the counters that include the event.
func (q *queue) count(e *event, n int) {
	if e.isMessage {
		q.messages += n
		q.byReceiver[e.to][e.kind] += n
	}
	if e.isRemote {
		q.remote += n
	}
}

// rankOfMessage returns the rank of the message that has n messages before it.
func (q *queue) rankOfMessage(n int) int {
	for rank := 0; ; rank++ {
		if q.events[rank].isMessage {
			if n--; n < 0 {
				return rank
			}
		}
	}
}

// remoteRank returns a message's rank among those between two nodes, which is how the acts Drop and
// Duplicate count.
func (q *queue) remoteRank(rank int) (n uint8) {
	for i := range q.events[:rank] {
		if q.events[i].isRemote {
			n++
		}
	}
	return n
}
