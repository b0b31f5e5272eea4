package sim

import (
	"slices"

	"multipaxos/impl/paxos"
)

// This file has the fault Return, in which a node restarts on a disk that it used earlier, as after
// an operator has mounted the wrong volume. A node that gets an empty disk keeps its old one on a
// shelf. The fault swaps the node's disk for a shelved one, whose promises and votes are out of
// date. When the faults end, each node gets its newest disk back.

// A shelvedDisk is a disk that its node is not using, such as a volume that is not mounted.
type shelvedDisk struct {
	store *store
	disk  paxos.Durable
}

// shelve keeps the current disk of a stopped node, so that the node can get it back.
func (n *node) shelve() { n.shelved = append(n.shelved, shelvedDisk{n.store, *n.durable()}) }

// usesOldDisk reports whether the node runs on another disk than its newest. A node votes with one
// particular disk, and a membership change may name the newest at any time, so the cluster's
// survival must not depend on such a node.
func (n *node) usesOldDisk() bool { return n.disk.Disk != n.newest }

// injectReturn restarts a node on another of its disks. If no node has one that it can safely swap
// in, it wipes a node instead, which puts a disk on the shelf.
func (w *world) injectReturn() {
	if n := w.nodes.pick(uint8(w.choose(w.Nodes)), w.membership.maySwapDisk); n != nil {
		w.swapDisk(n, len(n.shelved)-1-w.choose(len(n.shelved)))
		return
	}
	w.injectWipe()
}

// swapDisk crashes a node if it is up, and swaps its disk for the i-th shelved one.
func (w *world) swapDisk(n *node, i int) {
	w.stats.Returned++
	w.log.add(Event{Kind: Return, Node: n.address, Disk: i})
	if n.up {
		w.crash(n, "and gets another of its disks")
	}
	n.shelve()
	n.store, n.disk = n.shelved[i].store, n.shelved[i].disk
	n.shelved = slices.Delete(n.shelved, i, i+1)
	if w.Trace != nil {
		w.Trace.Wipe(w.now, n.address)
	}
}

// restoreNewest gives a node its newest disk back.
func (w *world) restoreNewest(n *node) {
	if n.usesOldDisk() {
		w.swapDisk(n, slices.IndexFunc(n.shelved, func(s shelvedDisk) bool { return s.disk.Disk == n.newest }))
	}
}
