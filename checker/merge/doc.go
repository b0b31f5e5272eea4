// Package merge merges the journals of a real cluster's nodes into one trace: in which order did
// their steps happen? So a real run is checked like a simulated one.
//
// # How
//
// A journal (package impl/journal) has the inputs of a node's roles. Merge gives them to the same
// roles again, which yields complete steps: writes, messages, answers and the node's state. A
// checksum in the journal says whether the real node did the same.
//
// The steps of a node keep their order. Between nodes, a message is received after it was sent.
// Messages have no numbers, so a received message is the first one with this sender, receiver and
// content that was not received yet. Among the possible next steps, the earliest comes first. The
// clocks of machines differ: if a node receives a message before it was sent, its clock is put
// forward.
//
// The last steps before a crash may not have reached the disk. The disk with which the node starts
// next tells how many did. The others did not happen, and none of their messages may have left.
//
// Journals also hold the calls of clients and their responses. [Result.History] orders them by the
// progress of the log, so it needs no synchronized clocks either.
//
// # What is a violation
//
//   - A step has other effects than the roles give: something besides the inputs decided them.
//   - A message was received that nobody sent, that changed, or that left before its step was
//     durable.
//   - A node started with another disk than its steps had written.
//   - Two nodes have executed the same slots, and have different states: see [Replicas].
//
// The judges of traces find all other violations. If the network repeats a message, the trace ends
// there, since its sender may have repeated it as well.
//
// # Cost
//
// Memory holds the states of the nodes, the messages in flight, and a hash of the next million
// messages that each node receives. So Merge knows when a message is sent whether it will be lost.
// For the history it also holds the log, and all calls and responses.
package merge
