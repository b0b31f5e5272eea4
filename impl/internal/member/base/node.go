package base

import (
	"hash/crc32"
	"io"
	"math"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

// Node is the state of the Paxos node, for reading. It lacks the methods that take steps, because
// only package stepper may take those.
type Node paxos.Node

// Stage is [paxos.Node.Stage].
func (n *Node) Stage() paxos.Stage { return (*paxos.Node)(n).Stage() }

// Snapshot is [paxos.Node.Snapshot].
func (n *Node) Snapshot() *paxos.Snapshot { return (*paxos.Node)(n).Snapshot() }

// WAL is a [disk.Log] for reading, and for storing the snapshot files beside it. It lacks the
// methods that append and sync, because only package stepper may call those.
type WAL interface {
	Durable() paxos.Durable
	Latest() paxos.Slot
	Segment() uint64
	Size() int
	Check() error
	FreeSpace() (bytes uint64, err error)

	NewState() *disk.StateWriter
	OpenState(machine string) (io.ReadCloser, error)
	Store(slot paxos.Slot, machine string) error
	Discard(machine string)
	RemoveObsolete() error
}

// NoSlot is above every slot.
const NoSlot = paxos.Slot(math.MaxUint64)

// Castagnoli is the table for the checksums that a member computes.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// CurrentMembers returns the members in the node's first unapplied slot.
func CurrentMembers(node *Node) paxos.Addresses {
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
func IsLeading(node *Node) bool { return node.Leader != nil && node.Leader.Leads() }

// SnapshotSize returns the size of a snapshot, given the snapshot or a reference to its file.
func SnapshotSize(snapshot string) int {
	if size, _, inFile := disk.Kept(snapshot); inFile {
		return int(size)
	}
	return len(snapshot)
}
