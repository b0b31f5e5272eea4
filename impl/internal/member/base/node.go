package base

import (
	"hash/crc32"
	"math"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

// NoSlot is above every slot.
const NoSlot = paxos.Slot(math.MaxUint64)

// Castagnoli is the table for the checksums that a member computes.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// CurrentMembers returns the members in the node's first unapplied slot.
func CurrentMembers(node *paxos.Node) paxos.Addresses {
	if r := node.Replica; r != nil {
		return r.Voters.Members(r.Slot)
	}
	return 0
}

// Filter returns the nodes of a set that meet a condition.
func Filter(set paxos.Addresses, condition func(paxos.NodeID) bool) (subset paxos.Addresses) {
	for _, a := range set.List() {
		if condition(a) {
			subset = subset.With(a)
		}
	}
	return subset
}

// IsLeading reports whether the node has won an election and does not know of a later one.
func IsLeading(node *paxos.Node) bool { return node.Leader != nil && node.Leader.Leads() }

// SnapshotSize returns the size of a snapshot, given the snapshot or a reference to its file.
func SnapshotSize(snapshot string) int {
	if size, _, inFile := disk.Kept(snapshot); inFile {
		return int(size)
	}
	return len(snapshot)
}
