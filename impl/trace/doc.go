// Package trace is an implementation detail that writes, reads and draws the record of a run: each
// step of each node, and what happened to each message.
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
// docs/reference/trace-format.md describes the format, and README.md has the schema.
package trace
