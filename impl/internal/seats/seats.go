// Package seats reads a table of voters for the checks of the protocol.
//
// The methods of paxos.Voters answer the same questions, but they are part of the code that the
// checks judge. If a check asked them what a majority is, a mistake there would excuse the very
// failure that it causes. So this package reads only the entries of the table, and calls none of
// its methods.
//
// A member has a seat in a slot if it counts toward the size of that slot's majorities.
//
// # What the checks still ask the protocol
//
// None of these calls can turn harm into a pass:
//
//   - The containers Slots and Addresses, which the proof trusts too.
//   - Voters.IsQuorum and HasQuorums say which disks the simulator may erase, and whether a stuck
//     call fails as harm or by the rule ToleratesMinority. Other methods of Voters, and
//     Config.Quorum, choose faults, guide searches and word reports.
//   - Replica.TimeoutFactor lengthens the time limit of a call, but only up to a fixed maximum.
//   - Ballot.Less orders ballots in the simulator's rules. Any total order is safe, and the checks
//     for harm compare no ballots.
//   - Durable.Apply is the code's own recovery. If it loses a write, so does the node.
//   - The oracles of the full-node simulator compare a server's status with Voters, and twoversions
//     replays the journals of two servers. Both check the server against the protocol.
package seats

import (
	"iter"

	"multipaxos/impl/paxos"
)

// Members returns the members that have a seat in slot.
func Members(v paxos.Voters, slot paxos.Slot) paxos.Addresses {
	members, _ := tally(v, slot)
	return members
}

// MembersFrom returns the members that have a seat in slot or in a later one.
func MembersFrom(v paxos.Voters, slot paxos.Slot) (members paxos.Addresses) {
	for turn := range Turns(v, slot) {
		members |= Members(v, turn)
	}
	return members
}

// Turns yields slot, and each later slot in which a membership change takes effect.
func Turns(v paxos.Voters, slot paxos.Slot) iter.Seq[paxos.Slot] {
	return func(yield func(paxos.Slot) bool) {
		if !yield(slot) {
			return
		}
		for _, e := range v {
			if e.From > slot && !yield(e.From) {
				return
			}
		}
	}
}

// LatestDisk returns the disk that got the member's vote last, or 0.
func LatestDisk(v paxos.Voters, a paxos.Address) (disk paxos.DiskID) {
	for _, e := range v {
		if e.Address == a && e.Disk != 0 {
			disk = e.Disk
		}
	}
	return disk
}

// Holds reports whether a disk holds the member's seat in slot.
func Holds(v paxos.Voters, a paxos.Address, disk paxos.DiskID, slot paxos.Slot) (holds bool) {
	for _, e := range v {
		if e.Address == a && e.From <= slot {
			holds = disk != 0 && e.Disk == disk
		}
	}
	return holds
}

// IsMajorityFrom reports whether the nodes of a set, each on its latest disk, hold more than half
// of the seats of slot and of each later one.
func IsMajorityFrom(v paxos.Voters, set paxos.Addresses, slot paxos.Slot) bool {
	for turn := range Turns(v, slot) {
		if members, onLatest := tally(v, turn); 2*(set&onLatest).Len() <= members.Len() {
			return false
		}
	}
	return true
}

// AreAllFrom reports whether the nodes of a set, each on its latest disk, hold all seats of slot
// and of each later one.
func AreAllFrom(v paxos.Voters, set paxos.Addresses, slot paxos.Slot) bool {
	for turn := range Turns(v, slot) {
		if members, onLatest := tally(v, turn); set&onLatest != members {
			return false
		}
	}
	return true
}

// tally returns the members of slot, and those of them whose latest disk holds the seat. The
// entries of a member are adjacent and in the order of their slots, so each overrides those before
// it.
func tally(v paxos.Voters, slot paxos.Slot) (members, onLatest paxos.Addresses) {
	var seated paxos.Voter // the last entry so far that has taken effect
	for _, e := range v {
		if e.From <= slot {
			seated = e
			members = withIf(members, e.Address, e.Disk != 0 || e.From == 0) // or has yet to join
			onLatest = withIf(onLatest, e.Address, e.Disk != 0)
		} else if e.Disk != 0 {
			onLatest = withIf(onLatest, e.Address, seated.Address == e.Address && seated.Disk == e.Disk)
		}
	}
	return members, onLatest
}

// withIf returns the set with or without a.
func withIf(set paxos.Addresses, a paxos.Address, has bool) paxos.Addresses {
	if has {
		return set | 1<<a
	}
	return set &^ (1 << a)
}
