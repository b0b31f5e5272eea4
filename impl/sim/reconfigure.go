package sim

import "multipaxos/impl/trace"

// This file has the fault Members, which changes the membership as an operator would. One node
// proposes to remove another. Later the removed node gets an empty disk, and joins again as a new
// member. A run ends only when all nodes are members again.

// injectMembers removes a member, or lets a former member join again with a new disk.
func (w *world) injectMembers() {
	w.membership.isChanged = true
	n, proposer := w.pickNode(), w.pickNode()
	switch {
	case w.membership.wasRemoved(n):
		if n.up && w.membership.survivesWithout(n) {
			w.wipe(n) // it joins again
		}
	case w.membership.mayRemove(n, proposer):
		w.remove(n, proposer)
	}
}

// remove makes proposer propose the removal of n.
func (w *world) remove(n, proposer *node) {
	w.membership.isChanged = true
	w.stats.Removed++
	w.stats.Steps++
	w.resetOut()
	w.runHandler(func() { proposer.paxos.Remove(n.address, &w.out) })
	n.leaving = n.leaving || len(w.out.Messages) > 0 // without a message, nothing was proposed
	w.finishStep(proposer, trace.Cause{Action: trace.Remove, Member: n.address})
}

// readmitRemoved gives each removed member an empty disk, so that it joins again, and reports
// whether all nodes are voters already. It is called when all nodes have executed the same slots,
// so the old disks are not needed.
func (w *world) readmitRemoved() bool {
	if !w.membership.isChanged {
		return true
	}
	allVote := true
	for _, n := range w.nodes[1:] {
		switch {
		case w.membership.wasRemoved(n):
			allVote = false
			w.wipe(n)
		case n.paxos.Acceptor == nil:
			allVote = false
		}
	}
	return allVote
}
