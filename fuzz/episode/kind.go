package episode

import "multipaxos/impl/paxos"

// A kind is the type of a message.
type kind uint8

const (
	other kind = iota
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
	kinds

	allKinds = 1<<kinds - 1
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
