package model

// This file fills gaps, like gap.go of package paxos. A gap is a range of slots whose decisions a
// Replica lacks, although it knows that later slots are in use. ReplicaAskMissing asks for one slot
// at a time, which is slow if many slots were never proposed. So a second timer proposes for more
// slots: the Replica's own earlier proposal, or else a no-op.
//
// Each rule changes the node x. Its Replica executes Slot next, and knows that the slots below
// NextSlot are in use. So are those below the slots in Told, the voters' responses to a read.

// gapBatch is the most slots that one step fills.
const gapBatch = 64

// replicaAwaitBelow makes a node that forwards a proposal for slot wait for the decisions below
// that slot, because the proposal's sender needs them. The receiver today marks the current form of
// a rule that has changed; earlier.go calls it unless a trace is old.
func (t today) replicaAwaitBelow(c *Config, x *Node, slot int) {
	x.Replica.NextSlot = max(x.Replica.NextSlot, slot)
}

// replicaMayHaveGap reports whether the Replica may lack more decisions than ReplicaAskMissing will
// bring.
func (c *Config) replicaMayHaveGap(x *Node) bool {
	r := &x.Replica
	if !x.Leader.Active && c.replicaDecided(x, r.NextSlot-1) {
		return false
	}
	for _, e := range r.Told {
		if r.Slot < e.Value.Slot {
			return true
		}
	}
	return r.Slot+1 < c.replicaFreeSlot(x)
}

// replicaFillGap proposes for the slots of a gap. A node that leads proposes for each slot that has
// neither a decision nor a proposal. Any other node proposes only for the last slot, which tells
// the leader where the gap ends.
func (c *Config) replicaFillGap(x *Node) {
	r := &x.Replica
	if !x.Leader.Active {
		last := r.NextSlot - 1
		for _, e := range r.Told {
			last = max(last, e.Value.Slot)
		}
		p, _ := r.Proposals.Get(last) // or NoopProposal
		c.replicaSendPropose(x, last, p)
		return
	}
	for slot := r.Slot; slot < min(c.replicaFreeSlot(x), r.Slot+gapBatch); slot++ {
		if !c.replicaDecided(x, slot) && !x.Leader.Proposals.Has(slot) {
			p, _ := r.Proposals.Get(slot) // or NoopProposal
			x.Send(Message{Type: Propose, To: x.Self, Slot: slot, Proposal: p})
		}
	}
}

// fireReplicaFillGap is the timer of a Replica that suspects a gap. It yields the step, if the
// timer can fire at the node.
func (c *Config) fireReplicaFillGap(at *Cell, yield func(Move)) {
	if at.Node.Replica.Running && c.replicaMayHaveGap(at.Node) {
		yield(Move{After: after(at, c.replicaFillGap)})
	}
}
