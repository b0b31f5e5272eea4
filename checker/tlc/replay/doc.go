// Package replay replays behaviors of the specification against the role code.
//
// TLC generates the behaviors: random walks ([Simulate]), or the error trace of a flawed model that
// has a matching mutant of the code. Real nodes take each step, and then the whole states are
// compared, including all messages.
//
// TLC does not say which message a step delivered. The action and the two states leave few
// candidates. Each is tried, and one must lead to the specification's next state. Otherwise that is
// a [Mismatch]. The variable abstractions lists the differences that are allowed.
//
// Random walks reach states that no exhaustively checked model does. On small models, "check dev
// model" compares package model with TLC, and "check dev explore" compares the code with package
// model.
//
// The command is "check replay".
package replay

// An abstraction is a permitted difference between the states of the code and the specification.
type abstraction struct {
	Spec string // its description in the head comment of State.tla
	Here string // how this package handles it
}

// abstractions are those that the head comment of State.tla lists, in its order.
var abstractions = []abstraction{
	{"Messages within a node (Invoke, Invoked, Adopted, Decided, Accepting) are calls inside the step.",
		"Node.Receive, Fire and Invoke end when their queue is empty; states are compared after that"},
	{"Time. A timer may fire whenever its role exists. A message may arrive at any later time, repeatedly, or never.",
		"a timer fires when the specification says so, but only one that the code has set; messages stay forever"},
	{"Stalled messages and the failure detector only determine when FollowNext and Campaign act. " +
		"Here both may fire at any time.",
		"FollowTimeout is fired until the Replica follows another node; before Campaign, all send Stalled"},
	{"The believed leader, unless Follow. A Propose then goes to all Candidates, and each tries to lead.",
		"a Propose counts as sent to all Candidates; each Replica follows itself; Replica.Leader is not compared"},
	{"Active messages, unless Heartbeats. They only change the believed leader and NextSlot, and depose lower ballots.",
		"Active is not counted as sent"},
	{"Proposal.Input and Session.Output affect no decision. A command is its client and sequence number, " +
		"and the state machine is the sequence of executed commands.",
		"inputs and outputs must name their own command; the state machine records its inputs"},
	{"Session.ClientID is the key of its session.", "a session under another key is a difference"},
	{"The first disk of node n has ID n. Later disks have fresh IDs.", "disks are formatted with these IDs"},
	{"Node.refuse rejects no message that a role here sends.", "a rejected message is a mismatch"},
	{"A crash and the restart after it are one step. A node that is down for longer is one that receives no message.",
		"a restart drops the Node, and starts one from what the writes left on a disk"},
}
