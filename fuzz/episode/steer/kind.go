package steer

import "multipaxos/impl/paxos"

// A Kind is the type of a Paxos message, as a small number. The generators block, delay and
// duplicate messages by kind, so a Kind is an index in arrays.
type Kind uint8

// The kinds of messages.
const (
	Other Kind = iota // any message that is not listed here
	Propose
	Prepare
	Promise
	Accept
	Accepted
	Preempted
	Decision
	Active
	Join
	Welcome
	Ask
	Told
	NumKinds
)

// Kinds is a set of kinds, with one bit for each.
type Kinds uint16

// AllKinds is the set of all kinds.
const AllKinds Kinds = 1<<NumKinds - 1

// KindsOf returns the set of these kinds.
func KindsOf(kinds ...Kind) (set Kinds) {
	for _, k := range kinds {
		set |= 1 << k
	}
	return set
}

// Has reports whether k is in the set.
func (set Kinds) Has(k Kind) bool { return set&(1<<k) != 0 }

// KindOf returns the kind of a message.
func KindOf(m paxos.Message) Kind {
	switch m.(type) {
	case paxos.Propose:
		return Propose
	case paxos.Prepare:
		return Prepare
	case paxos.Promise:
		return Promise
	case paxos.Accept:
		return Accept
	case paxos.Accepted:
		return Accepted
	case paxos.Preempted:
		return Preempted
	case paxos.Decision:
		return Decision
	case paxos.Active:
		return Active
	case paxos.Join:
		return Join
	case paxos.Welcome:
		return Welcome
	case paxos.Ask:
		return Ask
	case paxos.Told:
		return Told
	}
	return Other
}
