package sim

import "multipaxos/impl/paxos"

// obsolete reports whether e will have no effect: its timer's role has stopped, its client has
// moved on, or its node is already up. A new reason also needs an entry in pruneState.
func (w *world) obsolete(e *event) bool {
	switch e.kind {
	case timerEvent:
		n := w.nodes[e.node]
		if !n.up || n.boots != e.boots {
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
		c := w.clients[e.client]
		return e.id != c.wakeup || !c.open && w.Operations <= 0
	case restartEvent:
		return w.nodes[e.node].up
	}
	return false
}

// A pruneState is what obsolete depends on. Most acts change none of it, and prune then need not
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

// prune removes obsolete events, so that ranks count only events with an effect.
func (w *world) prune() {
	if !w.pruned {
		w.removeObsolete()
	}
}

func (w *world) removeObsolete() {
	w.pruned = true
	last := &w.lastPruned

	var isSuspect [freeEvent]bool // by kind
	var changed [paxos.MaxAddress + 1]bool
	for _, n := range w.nodes[1:] {
		if roles := n.roleSet(); roles != last.nodes[n.address] {
			last.nodes[n.address], changed[n.address] = roles, true
			isSuspect[timerEvent], isSuspect[restartEvent] = true, true
		}
	}
	var wakeups uint64
	for _, c := range w.clients {
		wakeups += c.wakeup
	}
	isSuspect[clientEvent] = wakeups != last.wakeups || w.Operations <= 0
	last.wakeups = wakeups

	if !isSuspect[timerEvent] && !isSuspect[clientEvent] {
		return
	}
	changed[0] = true // Events of clients name no node.
	q := &w.queue
	for i := len(q.list) - 1; i >= 0; i-- {
		if e := &q.events[q.list[i].index]; isSuspect[e.kind] && changed[e.node] && w.obsolete(e) {
			q.delete(i)
		}
	}
}
