package episode

import "multipaxos/impl/paxos"

// A kind is the type of a Paxos message, as a small number. The generators of runs in this package
// block, delay and duplicate messages by kind, so a kind is an index in arrays, and a bit in sets
// of kinds.
type kind uint8

const (
	other kind = iota // any message that is not listed here
	propose
	prepare
	promise
	accept
	accepted
	preempted
	decision
	active
	join
	welcome
	ask
	told
	numKinds

	allKinds = 1<<numKinds - 1 // the set of all kinds
)

func kindOf(m paxos.Message) kind {
	switch m.(type) {
	case paxos.Propose:
		return propose
	case paxos.Prepare:
		return prepare
	case paxos.Promise:
		return promise
	case paxos.Accept:
		return accept
	case paxos.Accepted:
		return accepted
	case paxos.Preempted:
		return preempted
	case paxos.Decision:
		return decision
	case paxos.Active:
		return active
	case paxos.Join:
		return join
	case paxos.Welcome:
		return welcome
	case paxos.Ask:
		return ask
	case paxos.Told:
		return told
	}
	return other
}
