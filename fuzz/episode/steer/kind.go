package steer

import "multipaxos/impl/paxos"

// A Kind is the type of a Paxos message, as a small number. The generators block, delay and
// duplicate messages by kind, so a Kind is an index in arrays, and a bit in sets of kinds.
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

	AllKinds = 1<<NumKinds - 1 // the set of all kinds
)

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
