package sim

import "multipaxos/impl/trace"

// This file has the fault Members, which changes the membership as an operator would. One node
// proposes to remove another. Later the removed node gets an empty disk, and joins again as a new
// member. A run ends only when all nodes are members again.

// injectMembers removes a member, or lets a former member join again with a new disk.
func (w *world) injectMembers() {
	w.membership.isChanged = true
	n, by := w.pickNode(), w.pickNode()
	switch {
	case w.membership.wasRemoved(n):
		if n.up && w.membership.survivesWithout(n) {
			w.wipe(n) // it joins again
		}
	case w.membership.mayRemove(n, by):
		w.remove(n, by)
	}
}

// remove proposes the removal of n, at the node by.
func (w *world) remove(n, by *node) {
	w.membership.isChanged = true
	w.stats.Removed++
	w.stats.Steps++
	w.resetOut()
	w.runHandler(func() { by.paxos.Remove(n.address, &w.out) })
	n.leaving = n.leaving || len(w.out.Messages) > 0
	w.finishStep(by, trace.Cause{Action: trace.Remove, Member: n.address})
}

// readmitRemoved reports whether all nodes are members again. It lets removed members join with new
// disks: all nodes have executed the same slots, so the old disks are not needed.
func (w *world) readmitRemoved() bool {
	if !w.membership.isChanged {
		return true
	}
	settled := true
	for _, n := range w.nodes[1:] {
		switch {
		case w.membership.wasRemoved(n):
			settled = false
			w.wipe(n)
		case n.paxos.Acceptor == nil:
			settled = false
		}
	}
	return settled
}
