// Package journalmerge combines the journals of a real cluster's nodes into one trace, so that a
// real run can be checked like a simulated one.
//
// # Method
//
// A journal (package impl/journal) records the inputs of a node's roles. Replaying them yields
// complete steps: writes, messages, responses and the node's state. A checksum in the journal shows
// whether the real node had the same effects.
//
// The steps of a node keep their order, and a message is received after it was sent. Messages have
// no IDs, so a received message is matched with the oldest one in flight that has the same sender,
// receiver and content. Of the steps that can come next, the earliest is taken. If clock skew has a
// node receive a message before it was sent, that node's clock is advanced. A learner, which does
// not vote, gets copies of a leader's messages. Such a copy is matched with the message that the
// leader sent to itself. An Accept may be received any number of times, because a restarted node
// also takes it from the votes that its peers report.
//
// The last steps before a crash may not have reached the disk. The disk contents at the next start
// show how many did. The others are dropped, and none of their messages may have been sent.
//
// Journals also hold the calls of clients and their responses. [Result.History] orders them by the
// progress of the log, so it needs no synchronized clocks either.
//
// # Violations
//
//   - A step's recorded effects differ from the replayed ones: the node is not deterministic. If
//     the journal is from a release with other roles, this is an error instead.
//   - A received message was never sent, was altered, or was sent before its step was durable.
//   - A node restarted with disk contents that its steps did not write.
//   - Two nodes have executed the same slots, and have different states: see [Replicas].
//
// Trace validation finds all other violations. If the network duplicates any other message, the
// trace ends there, since the journals cannot tell that from a message that was sent twice. The
// trace also ends where a journal may have lost its last steps in a power failure, where a removed
// node recovers a vote for which no leader has asked it, or if a node still records.
// [Result.Partial] says so.
//
// # Cost
//
// Memory holds the states of the nodes, the messages in flight, and a hash of the next million
// messages that each node receives, which tells at send time whether a message will be lost. For
// the history it also holds the log, and all calls and responses.
package journalmerge
