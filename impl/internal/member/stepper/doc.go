// Package stepper runs a Paxos node on a real disk. It is the driver that package paxos describes
// under "Driving a node", without the rest of the server.
//
// A crash loses the writes that are not synced. If a peer or a client had already heard of such a
// write, the node would break a promise, or forget a vote on which others rely. So a [Stepper] does
// five things in a fixed order:
//
//	step     pass one input to the node                                 stepper.go
//	record   add the step to the journal, if there is one               stepper.go
//	write    append the step's writes to the log, and close the gate    sync.go
//	sync     make the writes of all steps durable, and open the gate    sync.go
//	send     let frames and responses leave through the open gate       send.go
//
// The journal is an optional record from which a checker replays the steps. The gate, from package
// outputgate, is closed from a write until the next successful fsync.
//
// # A turn
//
// One fsync covers many steps, which together are called a turn:
//
//	for each waiting input {
//		out := s.Receive(from, message) // or Fire, Invoke, …: step, record, write
//		queue out.Messages and out.Answers as frames and responses
//	}
//	_, ownVotes, err := s.Sync() // stop the member after an error
//	pass each of ownVotes to s.Receive
//	s.EndTurn(false) // send
//
// The caller decides what to queue. It may drop or delay any message, as the network might.
//
// # Why no vote leaves before it is synced
//
//  1. Only the Stepper steps the node, and appends to the log. The others get a [base.Node] and a
//     [base.WAL], which lack those methods. They could still call the handlers of the node's roles,
//     or convert the node back. That they do not is a convention, which nothing enforces.
//  2. Each step ends in the method write, which appends the vote and closes the gate before the
//     caller sees the step's messages.
//  3. Only [Stepper.Sync] opens the gate, after a successful fsync. A failed fsync closes the gate
//     for good.
//  4. All frames and responses leave through the Stepper, which alone has the [Exits]. It lets them
//     pass only while the gate is open. An attempt at any other time stops the member.
//  5. The node's vote for its own proposal crosses no network, so [Stepper.SendToSelf] holds that
//     vote until the fsync.
//
// As a second guard, assertions.go compares each write and each message with what the log holds.
package stepper
