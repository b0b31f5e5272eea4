package sim

import "multipaxos/impl/paxos"

// This file compares what the nodes execute. The simulator reads each value from the Replica, after
// the step that executed it. A design that drops DecisionsOutliveStep may have discarded the value
// by then. The simulator then takes it from the message that announced it. If there was none, it
// compares the nodes' states instead, so a hole in the log never escapes the comparison.

// announcements is what messages have told a node about the slots that it has yet to execute.
type announcements struct {
	decisions paxos.Slots[paxos.Proposal]
	installed paxos.Slot // the node may have skipped the slots below this one, with a snapshot
}

// unseen stands in the log for a value that no node has shown.
var unseen = paxos.Proposal{Input: "unseen"}

// noteAnnouncement records the decisions of a message that a node has received.
func (w *world) noteAnnouncement(n *node, m paxos.Message) {
	switch m := m.(type) {
	case paxos.Decision:
		if m.Slot >= n.executed && w.mayDiscard {
			n.announced.decisions.Put(m.Slot, m.Proposal)
		}
	case paxos.Welcome:
		n.announced.installed = max(n.announced.installed, m.Slot)
		for slot, p := range m.Decisions.All() {
			w.noteAnnouncement(n, paxos.Decision{Slot: slot, Proposal: p})
		}
	}
}

// compareExecuted compares the slots that a node has just executed with the log, and adds the new
// ones to it. It reports false if the run has failed because a value is missing.
func (w *world) compareExecuted(n *node, r *paxos.Replica) bool {
	if n.executed >= r.Slot {
		return true
	}
	for ; n.executed < r.Slot; n.executed++ {
		p, known := r.Decisions.Get(n.executed)
		if !known && int(n.executed) > len(w.log) {
			w.violate("DecisionsOutliveStep", "%v executed slot %d, but no node has its decision",
				n.address, n.executed)
			if !w.mayDiscard {
				return false
			}
		} else if !known && (!w.mayDiscard || n.executed < n.announced.installed) {
			continue
		}
		if !known {
			p = w.discardedValue(n)
		}
		w.compareValue(n, p)
	}
	n.announced.decisions.TrimBelow(r.Slot)
	if w.states != nil {
		w.compareState(n, w.states)
	}
	return true
}

// discardedValue returns the value that a node has executed and discarded in this step, or unseen.
func (w *world) discardedValue(n *node) paxos.Proposal {
	if p, ok := n.announced.decisions.Get(n.executed); ok {
		return p
	}
	if w.states == nil {
		w.states = map[paxos.Slot]nodeState{}
	}
	return unseen
}

// compareValue checks Agreement for the value that a node has executed in the slot n.executed.
func (w *world) compareValue(n *node, p paxos.Proposal) {
	if int(n.executed) > len(w.log) {
		w.recordDecision(n.executed, p)
		return
	}
	switch first := &w.log[n.executed-1]; {
	case p == *first || p == unseen:
	case *first != unseen:
		w.violate("Agreement", "%v executed %v in slot %d, others %v", n.address, p, n.executed, *first)
	case !w.isCopy: // a copy shares the log with its run
		*first = p
	}
}

func (w *world) recordDecision(slot paxos.Slot, p paxos.Proposal) {
	w.log = append(w.log, p)
	w.stats.Slots++
	if p == paxos.NoopProposal {
		w.stats.Noops++
	}
	if w.Observer != nil {
		w.Observer.Decided(w.now, slot, p)
	}
}

// A nodeState is the snapshot of a node's state machine.
type nodeState struct {
	node     paxos.NodeID
	snapshot string
}

// compareStates checks that all nodes have the same state after the same slots.
func (w *world) compareStates() {
	states := map[paxos.Slot]nodeState{}
	for _, n := range w.nodes[1:] {
		if n.up && n.paxos.Replica != nil {
			w.compareState(n, states)
		}
	}
}

// compareState checks a node's state against the first one that was seen at its slot.
func (w *world) compareState(n *node, first map[paxos.Slot]nodeState) {
	r := n.paxos.Replica
	snapshot := r.Machine.Snapshot()
	if other, ok := first[r.Slot]; !ok {
		first[r.Slot] = nodeState{n.address, snapshot}
	} else if snapshot != other.snapshot {
		w.violate("SameState", "%v is in state %q and %v in %q", n.address, snapshot, other.node, other.snapshot)
	}
}
