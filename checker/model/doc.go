// Package model is the Go specification: a copy of spec/MultiPaxos.tla as a state machine in Go. It
// defines the steps that a node may take. Checkers compare code and traces with it.
//
// It is written from the specification alone, and has the same roles, actions and invariants under
// the same names. A name that no other package needs begins in lower case.
//
// To check an invariant of your own on recorded runs, add it to checker/predicate. The search of
// a finite model, and the comparison with TLC, are in checker/internal/stategraph.
//
// # How to read it
//
// A handler changes a [Node] in place, but never a [Table] or a list in it. TLA+ has a new value
// for each step, but a copy for each operator would slow down every simulated run. What a handler
// sends collects in Node.Out, as x.out in the specification. An action, such as ReceivePropose,
// calls a function for every step that it allows at a node. A [Cell] is a node and the messages
// sent to it. A [State] has a cell for each node, the answers to clients, and the number of
// crashes.
//
// The roles' files have only today's rules. A rule that was different in an earlier version of the
// trace format is a method of the empty type named today. Callers reach it through a method of
// Config with the same name, in earlier.go, which applies the old rule to an old trace.
package model
