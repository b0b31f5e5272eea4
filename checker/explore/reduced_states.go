package explore

import (
	"slices"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/space"
)

// reachedStates numbers the states of a search in the order of their visits. Each includes the
// local states of the code. There are many, so they are stored without pointers.
type reachedStates struct {
	graph   *stategraph.Graph
	states  *intern.Codes // the specification states
	classes *intern.Codes // the same, up to client symmetry
	visited *intern.Codes // the number of a state, and the local states
	how     []reachedBy
}

// reachedBy records how a state was first reached.
type reachedBy struct {
	parent int
	node   int
	step   *space.Numbered
	fresh  bool // it is the first that maps to its specification state
}

func newReachedStates(g *stategraph.Graph, nodes int) *reachedStates {
	return &reachedStates{graph: g, states: intern.NewCodes(nodes + 1), classes: intern.NewCodes(nodes + 1),
		visited: intern.NewCodes(nodes + 1)}
}

// add records a specification state with the code's local states in locals[1:], and returns the
// state's number. It overwrites locals[0].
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
