//go:build proof

package paxos

// This file says what a table of Voters means. Assumptions refer to these definitions, so they are
// trusted.

//proof:axiom defineSeat defineOwner seatingsDiffer membershipsDiffer

//proof:define
func isSorted(v Voters) bool {
	return forall(func(i int) bool {
		return forall(func(j int) bool {
			return i < 0 || j <= i || j >= len(v) || v[i].Address < v[j].Address ||
				v[i].Address == v[j].Address && v[i].From < v[j].From
		})
	})
}

// entryAt returns the index of the entry that holds for a member in a slot, or -1.
//
//proof:define
func entryAt(v Voters, a Address, s Slot) int {
	return lastIndex(len(v), func(i int) bool { return v[i].Address == a && v[i].From <= s })
}

// seatOf returns the disk that votes for a member in a slot, or 0 if it has no seat.
func seatOf(v Voters, a Address, s Slot) DiskID {
	switch i := entryAt(v, a, s); {
	case i < 0 || a == 0:
		return 0
	case v[i].Disk == 0 && v[i].From == 0:
		return firstDisk(a)
	default:
		return v[i].Disk
	}
}

func seatingOf(v Voters, s Slot) seating { return coreConfig(membershipOf(v), s) }

func namesDisk(v Voters, a Address, i int) bool { return v[i].Address == a && v[i].Disk != 0 }

// oneIf counts a disk.
func oneIf(cond bool) uint64 {
	if cond {
		return 1
	}
	return 0
}

// disksBelow counts the disks of a member in the first n entries.
//
//proof:define
func disksBelow(v Voters, a Address, n int) uint64 {
	if n <= 0 {
		return 0
	}
	return disksBelow(v, a, n-1) + oneIf(namesDisk(v, a, n-1))
}

//proof:define
func ownerEntry(v Voters, a Address, incarnation uint64) int {
	return lastIndex(len(v), func(i int) bool { return namesDisk(v, a, i) && disksBelow(v, a, i) == incarnation })
}

// ownerOf returns the disk of a member that has an incarnation, or 0.
func ownerOf(v Voters, a Address, incarnation uint64) DiskID {
	switch i := ownerEntry(v, a, incarnation); {
	case i >= 0:
		return v[i].Disk
	case incarnation == 0:
		return firstDisk(a)
	}
	return 0
}

// areInitial reports whether a table has no membership change.
//
//proof:define
func areInitial(v Voters) bool {
	return isSorted(v) && forall(func(i int) bool { return i < 0 || i >= len(v) || v[i].From == 0 })
}

// addresses is the number of values of an Address.
const addresses = 256

// weightOf is 0 for an address that has no seat in a slot. It is +1 if the set has the address, and
// its latest disk has the seat, and otherwise -1.
func weightOf(v Voters, set Addresses, s Slot, a Address) int {
	switch i := entryAt(v, a, s); {
	case i < 0 || a == 0 || v[i].Disk == 0 && v[i].From != 0:
		return 0
	case set.Has(a) && v[i].Disk != 0 && v[i].Disk == v.DiskOf(a):
		return +1
	}
	return -1
}

// marginBelow adds up the weights of the addresses below n.
//
//proof:define
func marginBelow(v Voters, set Addresses, s Slot, n int) int {
	if n <= 0 {
		return 0
	}
	return marginBelow(v, set, s, n-1) + weightOf(v, set, s, Address(n-1))
}

// isMajorityOf reports whether a set fills more than half of the seats of a slot.
func isMajorityOf(v Voters, set Addresses, s Slot) bool { return marginBelow(v, set, s, addresses) > 0 }

// isListed reports whether a table has an entry for a member.
//
//proof:define
func isListed(v Voters, a Address) bool {
	return exists(func(i int) bool { return 0 <= i && i < len(v) && v[i].Address == a })
}

// A seating is a function from members to disks. A membership is a seating for each slot, and a
// function from members and incarnations to disks. Functions that agree everywhere are equal.
//
//proof:abstract seating membership
type (
	seating    struct{}
	membership struct{}
)

//proof:unknown
func membershipOf(v Voters) (m membership) { return }

//proof:unknown
func coreConfig(m membership, s Slot) (c seating) { return }

//proof:unknown
func seatIn(c seating, a Address) (d DiskID) { return }

//proof:unknown
func ownerIn(m membership, a Address, incarnation uint64) (d DiskID) { return }

func defineSeat(v Voters, a Address, s Slot) {
	assume("Definition", seatIn(seatingOf(v, s), a) == seatOf(v, a, s))
}

func defineOwner(v Voters, a Address, incarnation uint64) {
	assume("Definition", ownerIn(membershipOf(v), a, incarnation) == ownerOf(v, a, incarnation))
}

// seatingsDiffer returns where two seatings differ, if they do.
func seatingsDiffer(c, d seating) Address {
	a := arbitrary[Address]()
	assume("Definition", same(c, d) || seatIn(c, a) != seatIn(d, a))
	return a
}

// membershipsDiffer returns where two memberships differ, if they do.
func membershipsDiffer(m, n membership) (s Slot, a Address, incarnation uint64) {
	s, a, incarnation = arbitrary[Slot](), arbitrary[Address](), arbitrary[uint64]()
	assume("Definition", same(m, n) || !same(coreConfig(m, s), coreConfig(n, s)) ||
		ownerIn(m, a, incarnation) != ownerIn(n, a, incarnation))
	return s, a, incarnation
}

// A membership change affects only the seat of the member that it names.
//
//proof:theorem
func proveOwnSeat(v Voters, p Proposal, slot, from Slot, a Address, s Slot) {
	assume("Premise", isSorted(v) && a != p.Caller)
	check(func() {
		w := v
		w.change(p, slot, from)
		editKeepsOthers(v, p, from, a, s)
		holds("A change must not affect another member.", seatIn(seatingOf(w, s), a) == seatIn(seatingOf(v, s), a))
	})
}
