package model

// This file defines the quorums, like spec/Voters.tla. Paxos is safe because a quorum that elects a
// leader (phase 1) or answers a read always shares a node with a quorum that decides a slot (phase
// 2). Here all three kinds are majorities, but each has its own function, so that a variant of the
// protocol can change one.
//
// The Is functions compare two sets of nodes. The others first look up the members of a slot in
// the voters. A member has a seat in a slot if it counts toward the size of that slot's quorums.

// IsQuorum reports whether the set is a majority of the members.
func IsQuorum(set, members Nodes) bool { return 2*set.Len() > members.Len() }

// IsPhase1Quorum reports whether the promises of the set let a ballot lead.
func IsPhase1Quorum(set, members Nodes) bool { return IsQuorum(set, members) }

// IsPhase2Quorum reports whether the votes of the set decide a slot.
func IsPhase2Quorum(set, members Nodes) bool { return IsQuorum(set, members) }

// IsReadQuorum reports whether the responses of the set complete a read.
func IsReadQuorum(set, members Nodes) bool { return IsQuorum(set, members) }

// HasQuorum reports whether set is a majority of the members in slot. A node of set counts only if
// its latest disk has the vote in that slot. The specification calls it Decide.
func HasQuorum(voters Voters, set Nodes, slot int) bool { return IsQuorum(tally(voters, set, slot)) }

// HasPhase1Quorum is like HasQuorum, for IsPhase1Quorum.
func HasPhase1Quorum(voters Voters, set Nodes, slot int) bool {
	return IsPhase1Quorum(tally(voters, set, slot))
}

// hasPhase2Quorum is like HasQuorum, for IsPhase2Quorum.
func hasPhase2Quorum(voters Voters, set Nodes, slot int) bool {
	return IsPhase2Quorum(tally(voters, set, slot))
}

// hasReadQuorum is like HasQuorum, for IsReadQuorum.
func hasReadQuorum(voters Voters, set Nodes, slot int) bool {
	return IsReadQuorum(tally(voters, set, slot))
}

// tally returns the members in set whose latest disk votes in slot, and all members of that slot.
func tally(voters Voters, set Nodes, slot int) (counted, seats Nodes) {
	for member, disks := range voters.All() {
		disk, ok := seated(disks, slot)
		if !ok {
			continue
		}
		seats = seats.With(member)
		if set.Has(member) && disk != 0 && disk == latest(disks) {
			counted = counted.With(member)
		}
	}
	return counted, seats
}
