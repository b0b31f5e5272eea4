package explore

import (
	"slices"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/space"
)

// reachedStates stores the states that the search of reduced.go has reached, and numbers them in
// that order. Such a state is a state of the Go specification, together with the code's local state
// (roles, disk and timers) of each node. Several of them may share one state of the specification.
//
// There are many states, so each is stored as a short list of numbers, without pointers.
type reachedStates struct {
	graph   *stategraph.Graph
	states  *intern.Codes // the specification states
	classes *intern.Codes // the same, counting states that differ only in the names of clients as one
	visited *intern.Codes // each is a specification state's number, and then the local states
	how     []reachedBy   // indexed like visited
}

// reachedBy records how a state was first reached.
type reachedBy struct {
	parent int // the state before the step, or -1 for the initial state
	node   int // the node that took the step
	step   *space.Numbered
	fresh  bool // it is the first that maps to its specification state
}

func newReachedStates(g *stategraph.Graph, nodes int) *reachedStates {
	return &reachedStates{graph: g, states: intern.NewCodes(nodes + 1), classes: intern.NewCodes(nodes + 1),
		visited: intern.NewCodes(nodes + 1)}
}

// add records a specification state with the code's local states in locals[1:], and returns the
// specification state's number. It also stores that number in locals[0].
func (r *reachedStates) add(state, locals []uint32, by reachedBy) uint32 {
	id, fresh := r.states.Add(state)
	if fresh {
		r.classes.Add(r.graph.Canonical(state))
	}
	locals[0] = id
	if _, isNew := r.visited.Add(locals); isNew {
		by.fresh = fresh
		r.how = append(r.how, by)
	}
	return id
}

// at returns a specification state, and the code's local states in locals[1:].
func (r *reachedStates) at(number int) (state, locals []uint32) {
	locals = r.visited.At(uint32(number))
	return r.states.At(locals[0]), locals
}

// path returns how a state was reached, from the start.
func (r *reachedStates) path(number int) (path []reachedBy) {
	for s := r.how[number]; s.parent >= 0; s = r.how[s.parent] {
		path = append(path, s)
	}
	slices.Reverse(path)
	return path
}
