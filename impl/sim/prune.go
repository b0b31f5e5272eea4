package sim

import "multipaxos/impl/paxos"

// This file removes obsolete events from the queue: those that will have no effect, such as the
// timers of a node that has crashed. A random run just ignores such an event when it is due. But a
// Scheduler selects events by their rank, which is their position in the queue, and would waste
// many choices on obsolete ones.

// obsolete reports whether e will have no effect: its timer's role has stopped, its client has
// moved on, or its node is already up. A new reason also needs an entry in pruneState.
func (s *schedule) obsolete(e *event) bool {
	switch e.kind {
	case timerEvent:
		n := s.nodes[e.node]
		if !n.up || n.boots != e.boots { // the node has crashed since it set the timer
			return true
		}
		if r := n.paxos.Replica; r != nil && r.ID() == e.timer.Role {
			return false // the common case, which needs no search
		}
		for _, r := range n.paxos.Roles() {
			if r.ID() == e.timer.Role {
				return false
			}
		}
		return true
	case clientEvent:
		c := s.clients.list[e.owner]
		hasWork := c.open || s.clients.callsLeft > 0
		return e.id != c.wakeup || !hasWork // only the client's latest wake-up counts
	case restartEvent:
		return s.nodes[e.node].up
	}
	return false
}

// A pruneState is what obsolete depends on. Most steps change none of it, and prune then need not
// look at the pending events.
type pruneState struct {
	nodes   [paxos.MaxAddress + 1]roleSet
	wakeups uint64 // the sum of the clients' wake-up generations, which only grow
}

// A roleSet identifies the running roles of a node.
type roleSet struct {
	boots uint32
	list  *paxos.Role // Node.Roles makes a new list whenever a role has started or stopped.
}

func (n *node) roleSet() roleSet {
	set := roleSet{boots: n.boots}
	if n.up {
		if roles := n.paxos.Roles(); len(roles) > 0 {
			set.list = &roles[0]
		}
	}
	return set
}

// prune removes obsolete events, so that ranks count only events with an effect. s.pruned says that
// it has done so since the Scheduler's last choice.
func (s *schedule) prune() {
	if !s.pruned {
		s.removeObsolete()
	}
}

// removeObsolete compares the pruneState with the last one, and examines only the events that the
// difference may have made obsolete.
func (s *schedule) removeObsolete() {
	s.pruned = true
	last := &s.lastPruned

	var mayBeObsolete [freeEvent]bool // by kind of event; freeEvent is the last kind
	var changed [paxos.MaxAddress + 1]bool
	for _, n := range s.nodes[1:] {
		if roles := n.roleSet(); roles != last.nodes[n.address] {
			last.nodes[n.address], changed[n.address] = roles, true
			mayBeObsolete[timerEvent], mayBeObsolete[restartEvent] = true, true
		}
	}
	var wakeups uint64
	for _, c := range s.clients.list {
		wakeups += c.wakeup
	}
	mayBeObsolete[clientEvent] = wakeups != last.wakeups || s.clients.callsLeft <= 0
	last.wakeups = wakeups

	if !mayBeObsolete[timerEvent] && !mayBeObsolete[clientEvent] {
		return
	}
	changed[0] = true // Events of clients name no node.
	q := &s.queue
	for i := len(q.list) - 1; i >= 0; i-- {
		if e := q.ranked(i); mayBeObsolete[e.kind] && changed[e.node] && s.obsolete(e) {
			q.delete(i)
		}
	}
}

// pruneFront removes obsolete events until the earliest one has an effect.
func (s *schedule) pruneFront() {
	for s.queue.len() > 0 && s.obsolete(s.queue.ranked(0)) {
		s.queue.delete(0)
	}
}

// liveEvents returns the pending messages, and the timers of running roles, in their order. A
// probe, the check of progress, begins with these events.
func (s *schedule) liveEvents() []timedEvent {
	list := make([]timedEvent, 0, s.queue.len())
	for _, k := range s.queue.list {
		e := &s.queue.events[k.index]
		isLiveTimer := e.kind == timerEvent && !s.obsolete(e)
		if isLiveTimer || e.kind == messageEvent {
			list = append(list, timedEvent{*e, max(k.at, s.now)})
		}
	}
	return list
}
