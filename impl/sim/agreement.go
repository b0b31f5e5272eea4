package sim

import "multipaxos/impl/paxos"

// This file checks that all nodes execute the same values. The ledger is the simulator's own record
// of the run. Its log has, for each slot, the value of the first node that executed the slot. After
// each step, the ledger reads from the node's Replica what the step has executed, and compares that
// with the log.
//
// Today's protocol keeps a value beyond the step that executes it, which is the rule
// DecisionsOutliveStep. A run of a changed protocol may switch that rule off (ledger.mayDiscard),
// and a node may then have discarded a value by the end of the step. The ledger then takes the
// value from the message that announced it to the node. If there was no such message, the value is
// unseen, and from then on the ledger also compares the nodes' states. So a hole in the log never
// escapes the comparison.

// announcements is what messages have told a node about the slots that it has yet to execute.
type announcements struct {
	decisions paxos.Slots[paxos.Proposal]
	installed paxos.Slot // the node may have skipped the slots below this one, with a snapshot
}

// unseen stands in the log for a value that no node has shown.
var unseen = paxos.Proposal{Input: "unseen"}

// noteAnnouncement records the decisions of a message that a node has received.
func (l *ledger) noteAnnouncement(n *node, m paxos.Message) {
	switch m := m.(type) {
	case paxos.Decision:
		if m.Slot >= n.executed && l.mayDiscard {
			n.announced.decisions.Put(m.Slot, m.Proposal)
		}
	case paxos.Welcome:
		n.announced.installed = max(n.announced.installed, m.Slot)
		for slot, p := range m.Decisions.All() {
			l.noteAnnouncement(n, paxos.Decision{Slot: slot, Proposal: p})
		}
	}
}

// compareExecuted compares the slots that a node has just executed with the log, and adds the new
// ones to it. They are the slots from n.executed to just below r.Slot. It reports false if the run
// has failed because a value is missing.
func (l *ledger) compareExecuted(n *node, r *paxos.Replica) bool {
	if n.executed >= r.Slot {
		return true
	}
	for ; n.executed < r.Slot; n.executed++ {
		p, known := r.Decisions.Get(n.executed)
		isFirst := int(n.executed) > len(l.log)
		switch {
		case known: // the Replica still has the value
		case isFirst:
			l.verdict.violate("DecisionsOutliveStep", "%v executed slot %d, but no node has its decision",
				n.address, n.executed)
			if !l.mayDiscard {
				return false
			}
			p = l.discardedValue(n)
		case !l.mayDiscard, n.executed < n.announced.installed:
			continue // a snapshot may have covered the slot
		default:
			p = l.discardedValue(n)
		}
		l.compareValue(n, p)
	}
	n.announced.decisions.TrimBelow(r.Slot)
	if l.states != nil { // some value has been unseen
		l.compareState(n, l.states)
	}
	return true
}

// discardedValue returns the value that a node has executed and discarded in this step, or unseen.
func (l *ledger) discardedValue(n *node) paxos.Proposal {
	if p, ok := n.announced.decisions.Get(n.executed); ok {
		return p
	}
	if l.states == nil {
		l.states = map[paxos.Slot]nodeState{}
	}
	return unseen
}

// compareValue checks Agreement for the value that a node has executed in the slot n.executed.
func (l *ledger) compareValue(n *node, p paxos.Proposal) {
	if int(n.executed) > len(l.log) {
		l.recordDecision(n.executed, p)
		return
	}
	switch first := &l.log[n.executed-1]; {
	case p == *first || p == unseen: // the values agree, or cannot be compared
	case *first != unseen:
		l.verdict.violate("Agreement", "%v executed %v in slot %d, others %v", n.address, p, n.executed, *first)
	case !l.isCopy: // a probe's copy of the run must not change the log, which it shares
		*first = p
	}
}

// recordDecision adds the next slot to the log.
func (l *ledger) recordDecision(slot paxos.Slot, p paxos.Proposal) {
	l.log = append(l.log, p)
	l.stats.Slots++
	if p == paxos.NoopProposal {
		l.stats.Noops++
	}
	if l.observer != nil {
		l.observer.Decided(l.clock.now, slot, p)
	}
}

// A nodeState is the snapshot of a node's state machine.
type nodeState struct {
	node     paxos.NodeID
	snapshot string
}

// compareStates checks that all nodes have the same state after the same slots.
func (l *ledger) compareStates(nodes nodeList) {
	states := map[paxos.Slot]nodeState{}
	for _, n := range nodes[1:] {
		if n.up && n.paxos.Replica != nil {
			l.compareState(n, states)
		}
	}
}

// compareState checks a node's state against the first one that was seen at its slot.
func (l *ledger) compareState(n *node, first map[paxos.Slot]nodeState) {
	r := n.paxos.Replica
	snapshot := r.Machine.Snapshot()
	if other, ok := first[r.Slot]; !ok {
		first[r.Slot] = nodeState{n.address, snapshot}
	} else if snapshot != other.snapshot {
		l.verdict.violate("SameState", "%v is in state %q and %v in %q",
			n.address, snapshot, other.node, other.snapshot)
	}
}

// isBehind reports whether a node is down, or has yet to execute a slot that another one has.
func (l *ledger) isBehind(n *node) bool {
	return !n.up || n.paxos.Replica == nil || int(n.paxos.Replica.Slot) != len(l.log)+1
}
