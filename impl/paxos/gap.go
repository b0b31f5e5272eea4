package paxos

// This file fills gaps: slots that a Replica waits for, but for which the leader has no proposal.
//
// A deposed leader may leave votes that its successor has not seen. A read that learns of them
// waits for their slots, and later commands are proposed above them. The ordinary catch-up,
// AskMissing, would fill only one such slot in each round trip. It cannot ask for more, because
// each Propose for a slot that turns out to be decided gets a whole batch of decisions in response.
//
// Only the leader knows which slots are vacant, that is, have neither a proposal nor a decision. So
// the leader's own Replica fills them, CatchupBatch at a time. Any other Replica just shows where
// the gap ends, by proposing there. If that proposal goes to a relay (route.go), the relay waits
// for the slots below it too.
//
// A Replica has two states, which are independent of each other:
//
//   - It is watching while Slot is below dueSlot. The slots below dueSlot were in use at the last
//     CatchupTimeout, so they should be executed by the next one.
//   - It is filling while gapPending is set. A GapTimeout is then about to run FillGap.
//
// These events change them:
//
//	state     event                                          result                   function
//	any       CatchupTimeout                                 watches the used slots   watchGap
//	watching  a heartbeat shows those slots executed         stops watching           ruleOutGap
//	watching  CatchupTimeout                                 starts filling           watchGap
//	any       a leader's execution reaches two vacant slots  starts filling           noticeGap
//	filling   GapTimeout                                     proposes, stops filling  FillGap
//
// The Replica starts filling, and proposes, only if mayHaveGap is true.

// FillGap proposes for the vacant slots if the local Leader is active. Otherwise it proposes for
// the last slot that the Replica waits for. If a read needs that slot, it proposes for the next
// slot instead, so that a relay waits for all slots that the read needs.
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

// mayHaveGap reports whether the Replica may need more than AskMissing. That is so if it waits for
// several slots. It is also so if a read waits for a single slot, because a relay does not forward
// the no-op of AskMissing.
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

// watchGap handles a CatchupTimeout. If the Replica is still watching, a slot has stayed unexecuted
// for a whole interval, so it starts filling. Then it watches the slots that are now in use.
func (r *Replica) watchGap(out *Out) {
	if r.Slot < r.dueSlot {
		r.fillSoon(out)
	}
	r.dueSlot = r.freeSlot()
}

// ruleOutGap notes that another node has executed the slots below slot. If those include all
// watched slots, the Replica stops watching: there is no gap, and it merely lags. It must not ask
// for later decisions too, which would compete with those that it needs first.
func (r *Replica) ruleOutGap(slot Slot) {
	if slot >= r.dueSlot {
		r.dueSlot = 0
	}
}

// noticeGap runs after each decision, and starts filling if execution has reached a gap. A leader
// can see that at once, and need not wait for a CatchupTimeout.
func (r *Replica) noticeGap(out *Out) {
	if r.hasActiveLeader() && r.isVacant(r.Slot) && r.isVacant(r.Slot+1) {
		r.fillSoon(out)
	}
}

// fillSoon starts filling. It sets a timer instead of calling FillGap, which is a step of its own
// in the specification.
func (r *Replica) fillSoon(out *Out) {
	if !r.gapPending && r.mayHaveGap() {
		r.gapPending = true
		out.After(0, GapTimeout)
	}
}
