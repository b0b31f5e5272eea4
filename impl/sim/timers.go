package sim

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
)

// checkTimer checks that a role sets a timer only if none of that kind is pending: each periodic
// timer sets the next, so two would remain two forever. A Scheduler may delay a timer without
// limit, so under one a role may set it again.
func (w *world) checkTimer(n *node, t paxos.Timer) {
	if missing := int(t.Role) + 1 - len(n.timers); missing > 0 {
		n.timers = append(n.timers, make([]uint32, missing)...)
	}
	kinds, kind := &n.timers[t.Role], uint32(1)<<t.Kind
	if *kinds&kind != 0 && w.Scheduler == nil {
		w.violate("OneAlarmOfAKind", "role %d of %v sets the timer %v, which is already pending",
			t.Role, n.address, t.Kind)
	}
	*kinds |= kind
}

// lostTimers returns the timers that some role waits for in vain. It reads the queue, because
// node.timers does not count a timer that is pending twice.
func (w *world) lostTimers() []probe.LostTimer {
	type timerAt struct {
		node  paxos.NodeID
		timer paxos.Timer
	}
	pending := map[timerAt]bool{}
	for _, e := range w.queue.events {
		if e.kind == timerEvent && e.boots == w.nodes[e.node].boots {
			pending[timerAt{e.node, e.timer}] = true
		}
	}
	return w.cluster().LostTimers(func(a paxos.NodeID, t paxos.Timer) bool { return pending[timerAt{a, t}] })
}
