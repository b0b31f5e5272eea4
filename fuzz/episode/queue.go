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
// restarts. A long random walk looks at them before each of its thousands of acts. An act changes
// few events, so updating a copy costs far less than reading them all. The rank of an event is its
// position by due time.

// A queue holds the pending events that an act can select, and finds those of one kind quickly.
//
// Under go test -fuzz, each comparison in Go is a call into the fuzzer. So each event has a class,
// which is a byte in a slice of its own, and bytes.IndexByte searches that slice in assembly.
type queue struct {
	// These parallel slices are indexed by the rank of an event.
	events  []event
	classes []class

	// isWithheld reports whether ranksOf is to leave out a message between two nodes. When its
	// result changes for a message, call classify.
	isWithheld func(*event) bool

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

// A class is an event's sim.PendingKind (message, timer, turn or restart), or one of two constants.
type class = byte

const (
	skipped class = 255 // a withheld message, or one of the simulator's own events
	unread  class = 254 // a new event, while update runs
)

// update brings the queue up to date. It reads new events last, when their ranks are final.
func (q *queue) update(v sim.View) {
	for _, c := range v.Changes() {
		switch {
		case c.Rank >= len(q.events): // the change lies beyond the copy
		case c.IsNew:
			q.insertUnread(c.Rank)
		default:
			q.delete(c.Rank)
		}
	}
	ranks := min(v.Len(), steer.MaxRanks) // how many events an act can select
	for len(q.events) > ranks {
		q.delete(ranks)
	}
	for len(q.events) < ranks {
		q.insertUnread(len(q.events))
	}
	for rank := bytes.IndexByte(q.classes, unread); rank >= 0; rank = bytes.IndexByte(q.classes, unread) {
		q.set(rank, v.Pending(rank))
	}
}

func (q *queue) insertUnread(rank int) {
	q.events = insert(q.events, rank, event{})
	q.classes = insert(q.classes, rank, unread)
}

// set fills in the unread event of this rank.
func (q *queue) set(rank int, p sim.Pending) {
	e := event{id: p.ID, traceID: p.Message, to: p.Node}
	c := class(p.Kind)
	if m := p.Envelope.Message; m != nil {
		e.kind = steer.KindOf(m)
		e.isMessage = true
		e.isRemote = p.Envelope.From != p.Node
		q.lastID = max(q.lastID, p.ID)
	} else if p.Kind == sim.Message { // The simulator's own events have that Kind too.
		c = skipped
	}
	q.count(&e, 1)
	q.events[rank] = e
	q.classes[rank] = c
	q.classify(rank)
}

// insert is slices.Insert without the comparisons that it needs for several values.
func insert[T any](list []T, i int, value T) []T {
	list = append(list, value)
	copy(list[i+1:], list[i:])
	list[i] = value
	return list
}

// classify sets the class of the event of this rank, if that is a message between two nodes.
func (q *queue) classify(rank int) {
	switch e := &q.events[rank]; {
	case !e.isRemote:
	case q.isWithheld(e):
		q.classes[rank] = skipped
	default:
		q.classes[rank] = class(sim.Message)
	}
}

// ranksOf yields the ranks of the events of one kind, except for withheld messages.
func (q *queue) ranksOf(wanted sim.PendingKind) iter.Seq[int] {
	return func(yield func(int) bool) {
		for rank := 0; ; rank++ {
			gap := bytes.IndexByte(q.classes[rank:], class(wanted))
			rank += gap
			if gap < 0 || !yield(rank) {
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

// forget makes the queue ignore a message that an act is about to drop.
func (q *queue) forget(rank int) {
	q.count(&q.events[rank], -1)
	q.events[rank] = event{} // so that update does not subtract it again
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
