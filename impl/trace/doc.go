// Package trace writes, reads and draws the record of a run: each step of each node, and what
// happened to each message.
//
// A trace is NDJSON: a [Header], then one [Event] per line, then an End event. A [Recorder] only
// observes the inputs and outputs of nodes, so a run is the same with and without it. Each message
// has an ID, and is delivered, lost, or still in flight at the end. A duplicate is one more copy of
// a message. Each step has its cause, its effects and the node's state after it. The file stores
// only the changes to that state, and the [Reader] reconstructs the rest. Equal runs have equal
// traces, byte for byte.
//
// The [Reader] accepts only traces that a [Recorder] could have written: one function both encodes
// and decodes each type, and any other byte is an error. The Reader checks that every message is
// accounted for, and that nodes start and crash in a possible order. [Validate] also checks durable
// state, and the properties of each step that do not depend on the specification.
// Package checker/refine compares each event with the specification.
//
// README.md has the encoding and the fields. The sections below say what they mean.
//
// # Steps
//
// An event with "message", "timer", "command", "durable", "member" or "read" is a step, and has
// exactly one of these fields: its cause. All its "writes" are durable before any of "sent" leaves
// the node. Messages between the roles of one node are handled within the step, and not recorded. A
// step whose writes were lost in a crash did not happen: its message is lost, and its node crashes.
//
// A trace counts a Cancel as a step, because it stops a Requester, although it has no effects.
//
// # Messages
//
// Message IDs increase, and each appears in the "sent" of one event. If a node crashes while it
// sends, "left" counts the messages that have left. The others come last in "sent", and have IDs
// but were never in flight. The node's next event is then its Crash. A Decision or Active that a
// node sends to itself may be delivered with another "to": that is a learner's copy.
//
// # Nodes
//
// A node begins with Start, from the state in "durable". After Crash it is down: it receives no
// message, and its volatile state is gone. Wipe removes the disk of a node that is down. Its next
// Start has a newly formatted disk, or one that it had before, with exactly the contents that it
// left there. Only "retained" may be lost.
//
// A node's first disk is empty, except in a scenario that begins with "bootstrap clean". The
// header of a scenario's trace has "run":{"scenario":"true"}.
//
// The header's "nodes" include those that join later. The "voters" of a state may have several
// entries for a member, each valid until the next one takes effect. Here N1 votes with disk 1, and
// is removed from slot 70 on:
//
//	[{"address":"N1","disk":1},{"address":"N1","disk":0,"from":70}]
//
// # Reads
//
// A Read with a number begins a quorum read, which uses no slot of the log. The node sends Ask, and
// records the Told of each Acceptor. The response has client 0, the number as its "seq", and the
// node's first unexecuted slot as its "slot": the waiting clients read the state before that slot.
// An AskAhead begins a later read, and only sends its Ask. A Read with the same number resumes it,
// unless the node has crashed or turned to a newer read meanwhile. Otherwise, no number occurs
// twice at a node.
//
// # State
//
// "state" says what a step has changed in the node's roles, so an absent field is unchanged. When a
// node or a role starts, all fields are present except "reading" and "told", which exist only while
// the node reads. A table changes in two steps: "drop" removes entries, for slots as ranges with
// both ends included, and then "put" adds or replaces entries. The state machine is not part of the
// state: checkpoints and Welcome carry its snapshot.
package trace
