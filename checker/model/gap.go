package model

// This file fills gaps, like gap.go of package paxos.

// gapBatch is the most slots that one step fills.
const gapBatch = 64

// replicaAwaitBelow makes a relay wait for the slots below a proposal, which its sender needs.
func (today) replicaAwaitBelow(c *Config, x *Node, slot int) {
	x.Replica.NextSlot = max(x.Replica.NextSlot, slot)
}

// replicaMayHaveGap reports whether ReplicaAskMissing may not be enough.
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

// replicaFillGap proposes for the vacant slots at a leader, and elsewhere for the end of the gap.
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

// fireReplicaFillGap is the timer of a Replica that suspects a gap.
func (c *Config) fireReplicaFillGap(at *Cell, yield func(Move)) {
	if at.Node.Replica.Running && c.replicaMayHaveGap(at.Node) {
		yield(Move{After: after(at, c.replicaFillGap)})
	}
}
