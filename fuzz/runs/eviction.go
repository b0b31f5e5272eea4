package runs

import (
	"cmp"
	"maps"
	"slices"

	"multipaxos/checker/linear"
)

// A Replica remembers each client's last command in a session, so that it executes no command
// twice. The number of sessions is limited. Once a client's session is evicted, its commands may
// still be decided, but every Replica rejects them. The linearizability checker knows nothing of
// sessions, and would execute such a command, so the history must show a no-op in its slot.
//
// This file states the rule of paxos.Sessions again instead of calling it, so that a mistake there
// is not taken for an eviction.

// maskEvicted turns the decided commands of evicted sessions into no-ops. limit is
// paxos.Config.Sessions.
func maskEvicted(events []linear.Event, limit int) {
	decisions := map[uint64]*linear.Event{} // by slot
	for i := range events {
		if e := &events[i]; e.Kind == linear.Decided {
			decisions[e.Slot] = e
		}
	}

	sessions := sessionTable{limit: limit, lastCommand: map[uint64]*linear.Event{}}
	for _, slot := range slices.Sorted(maps.Keys(decisions)) {
		switch e := decisions[slot]; {
		case e.Client == 0: // already a no-op
		case sessions.isEvicted(e.Client):
			e.Client = 0
			e.Seq = 0
			e.Input = ""
		default:
			sessions.execute(e)
		}
	}
}

// A sessionTable models the sessions of a Replica.
type sessionTable struct {
	limit          int
	lastCommand    map[uint64]*linear.Event // the decision that each session executed last, by client
	highestEvicted uint64                   // a client up to this one gets no new session
}

func (t *sessionTable) isEvicted(client uint64) bool {
	return t.lastCommand[client] == nil && client <= t.highestEvicted
}

// execute records a decided command, unless its client has already executed that one or a later
// one.
func (t *sessionTable) execute(e *linear.Event) {
	if last := t.lastCommand[e.Client]; last == nil || e.Seq > last.Seq {
		t.lastCommand[e.Client] = e
	}
	if len(t.lastCommand) > 2*t.limit {
		t.evictOldest()
	}
}

// evictOldest evicts all but the t.limit sessions that were used last.
func (t *sessionTable) evictOldest() {
	newestFirst := func(a, b *linear.Event) int { return cmp.Compare(b.Slot, a.Slot) }
	for _, old := range slices.SortedFunc(maps.Values(t.lastCommand), newestFirst)[t.limit:] {
		delete(t.lastCommand, old.Client)
		t.highestEvicted = max(t.highestEvicted, old.Client)
	}
}
