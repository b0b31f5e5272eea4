package paxos

// This file fills gaps: slots that a Replica waits for, but for which the leader has no proposal.
//
// A deposed leader may leave votes that its successor has not seen. A read that learns of them
// waits for their slots, and later commands are proposed above them. AskMissing would fill one
// such slot in each round trip. It cannot ask for more, because each Propose for a slot that turns
// out to be decided gets a whole batch of decisions in response.
//
// Only the leader knows which slots have no proposal. So its own Replica fills them, CatchupBatch
// at a time however long the gap is. Any other Replica just shows where the gap ends, by
// proposing there. A relay that gets this proposal waits for the slots below it too.
//
//	state    event                                           next state
//	any      CatchupTimeout                                  watching the slots in use   watchGap
//	watching a heartbeat shows them all executed             idle                        ruleOutGap
//	watching CatchupTimeout, and one is still not executed   filling                     watchGap
//	any      a leader's execution reaches two vacant slots   filling                     noticeGap
//	filling  GapTimeout                                      proposes, and is as before  FillGap
//
// A Replica is watching while Slot is below dueSlot, and filling while gapPending is set. It begins
// to fill, and proposes, only if mayHaveGap.

// FillGap proposes for the vacant slots if the local Leader is active, and otherwise for the last
// slot that the Replica waits for. If a read needs that slot, it names the next one, so that a
// relay waits for all that the read needs.
//
// Spec: ReplicaFillGap.
func (r *Replica) FillGap(out *Out) {
	if !r.mayHaveGap() {
		return
	}
	if !r.hasActiveLeader() {
		r.proposeAgain(out, r.Leader, max(r.NextSlot-1, r.highestTold()))
		return
	}
	end := min(r.freeSlot(), r.Slot+CatchupBatch)
	for slot := r.Slot; slot < end; slot++ {
		if r.isVacant(slot) {
			r.proposeAgain(out, r.node.Self, slot)
		}
	}
}

// proposeAgain sends the Replica's earlier proposal for slot, or a no-op.
func (r *Replica) proposeAgain(out *Out, to Address, slot Slot) {
	p, _ := r.Proposals.Get(slot)
	out.Send(to, Propose{Slot: slot, Proposal: p})
}

// mayHaveGap reports whether AskMissing may not be enough. It is for a single slot, unless a read
// needs that: a relay ignores its no-op.
//
// Spec: ReplicaMayHaveGap.
func (r *Replica) mayHaveGap() bool {
	if !r.hasActiveLeader() && r.Decided(r.NextSlot-1) {
		return false // the leader knows of that slot, and fills any gap below it
	}
	return r.Slot+1 < r.freeSlot() || r.Slot < r.highestTold()
}

// highestTold returns the slot after all that the current read may have to wait for, or 0.
func (r *Replica) highestTold() (slot Slot) {
	for _, t := range r.Told {
		slot = max(slot, t.Slot)
	}
	return slot
}

func (r *Replica) hasActiveLeader() bool { return r.node.Leader != nil && r.node.Leader.Active }

// isVacant reports whether the node has neither a decision nor a Leader's proposal for slot.
func (r *Replica) isVacant(slot Slot) bool {
	return !r.Decided(slot) && !r.node.Leader.Proposals.Has(slot)
}

// watchGap acts if a slot that was in use at the last CatchupTimeout is still not executed.
func (r *Replica) watchGap(out *Out) {
	if r.Slot < r.dueSlot {
		r.fillSoon(out)
	}
	r.dueSlot = r.freeSlot()
}

// ruleOutGap notes that another node has executed the slots below slot. A Replica that merely lags
// must not ask for later decisions too, which would compete with those that it needs first.
func (r *Replica) ruleOutGap(slot Slot) {
	if slot >= r.dueSlot {
		r.dueSlot = 0
	}
}

// noticeGap runs after each decision. A leader need not wait for a CatchupTimeout to see that
// execution has reached a gap.
func (r *Replica) noticeGap(out *Out) {
	if r.hasActiveLeader() && r.isVacant(r.Slot) && r.isVacant(r.Slot+1) {
		r.fillSoon(out)
	}
}

// fillSoon sets a timer for FillGap, which is a step of its own in the specification.
func (r *Replica) fillSoon(out *Out) {
	if !r.gapPending && r.mayHaveGap() {
		r.gapPending = true
		out.After(0, GapTimeout)
	}
}
