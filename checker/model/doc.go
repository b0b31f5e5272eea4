// Package model holds the specification, spec/MultiPaxos.tla, as a state machine in Go. It defines
// the steps that a node may take. Checkers compare code and traces with it.
//
// It is written from the specification alone, and has the same roles, actions and invariants under
// the same names. A name that no other package needs begins in lower case.
//
// To check an invariant of your own on recorded runs, add it to checker/predicate.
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
// Handlers know only today's protocol. Those that were different in an earlier trace version have
// the receiver current, and earlier.go overrides them.
//
// # How it searches
//
// [Search] visits every reachable state breadth first. A node's steps depend only on its cell, and
// there are far fewer cells than states. Cells are therefore numbered, their steps are computed
// once, and a state is a list of numbers. States are compared in full, so unlike TLC's fingerprints
// they cannot collide.
//
// [Equal] compares the search with TLC's, state by state and edge by edge. That needs small
// models, so text_test.go also compares single steps and verdicts, with all features at once.
//
// # Why it does not use package space
//
// The explorer runs on package space, and "check dev explore --equal" verifies its count of states with
// [Search]. If both had one search, a state that it loses would be missing from both counts. The
// two also search different graphs. In space a step changes one node and what that node has sent,
// whereas here the reduction removes messages from the cells of other nodes, and the symmetry
// renames clients in all of them. And space keeps only a hash of a state that exceeds 63 bits.
package model
