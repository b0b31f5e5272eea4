// Package conform checks that the role code conforms to the specification: in every state of a
// small model, both have the same steps. Package explore runs the code.
//
// Package runs checks that simulated runs conform to the specification.
package conform

import (
	"sync"

	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
)

// Code runs the role code. Nodes are numbered from 0. The local states of each node, the messages,
// and the sets of messages that a node sends have numbers, too. The caller of a method holds the
// lock.
type Code interface {
	sync.Locker
	// Locals counts the local states of node n, and Node returns one.
	Locals(n int) int
	Node(n int, local uint32) (*paxos.Node, *paxos.Durable)
	// Messages counts the messages, and Message returns one: a paxos.Message, or the paxos.Answer
	// to a client.
	Messages() int
	Message(id uint32) (from, to int, body any)
	// Sent lists a set of messages that node n sent.
	Sent(n int, set uint32) []uint32
	// Send returns the number of a message, even if no node has sent it.
	Send(e paxos.Envelope) uint32
	// Start returns how node n starts.
	Start(n int) Step
	// Receive delivers a message to a node. ok is false if the model has no such step.
	Receive(n int, local, message uint32) (t Step, ok bool)
	// Choices returns the steps that a node may take without a message.
	Choices(n int, local uint32) []Step
	// Describe writes a step of node n in one line.
	Describe(n int, t Step) string
}

// shelver is Code whose nodes keep their earlier disks.
type shelver interface {
	Shelved(n int, local uint32) []paxos.Durable
}

// States is Code with extended states, from which a search builds its global states.
type States interface {
	Code
	// Extended returns a local state of node n and the set of messages that it has sent.
	Extended(n int, number uint32) (local, sent uint32)
}

// Step is a step of a node: its local state after it, and the set of messages that it sends.
type Step = space.Numbered
