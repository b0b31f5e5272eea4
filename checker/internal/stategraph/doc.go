// Package stategraph searches the states of the Go specification (package model), reads TLC's
// configurations and states, and compares the two graphs.
//
// [ReadConfig] reads a model from a TLC configuration, [Search] checks its invariants, and [Equal]
// compares its graph with TLC's. A [Graph] serves a search that takes its steps from the protocol's
// code, in impl/paxos.
//
// # How it searches
//
// [Search] visits every reachable state breadth first. A node's steps depend only on its cell,
// which is the node with the messages sent to it. There are far fewer cells than states. Cells are
// therefore numbered, their steps are computed once, and a state is a list of numbers. States are
// compared in full, so unlike TLC's fingerprints they cannot collide.
//
// [Equal] compares the search with TLC's, state by state and edge by edge. That needs small
// models, so the tests of package model also compare single steps and verdicts, with all features
// at once.
//
// # Why it does not use package space
//
// Package space is the project's other search of states, which serves other protocols. In space a
// step changes one node and what that node has sent, whereas here a step may also remove useless
// messages from the cells of other nodes, and rename the clients in all of them. And space keeps
// only a hash of a state that exceeds 63 bits.
package stategraph
