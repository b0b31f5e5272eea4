package slotless

import (
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// The just-in-time search for a linearization (justintime.go) keeps many configurations: a state,
// and the open operations that have taken effect. Many of them have the same state, and the search
// tries the same inputs on it. An automaton gives each distinct state a number, and remembers each
// transition, so the model executes an input on a state only once, and configurations compare
// numbers.

// An automaton interns the states of a model, and caches its transitions.
type automaton struct {
	inputs      []*Operation // by the number of an input: the first operation that has it
	reads       []bool       // by input: whether it is read-only
	states      []semantics.State
	known       map[uint64][]int32 // states by hash
	transitions map[transition]result
	bytes       int // the estimated size of all states
	kept        int // bytes after the last call of forget
	budget      *work.Budget
}

// A transition is an input in a state, both by their numbers.
type transition struct{ state, input int32 }

// A result is the next state of a transition, and its response.
type result struct {
	state  int32
	output string
}

func newAutomaton(initial semantics.State, b *work.Budget) *automaton {
	a := &automaton{known: map[uint64][]int32{}, transitions: map[transition]result{}, budget: b}
	a.number(initial)
	return a
}

// number returns the index of a state, and adds the state if it is new.
func (a *automaton) number(s semantics.State) int32 {
	h := s.Hash()
	for _, i := range a.known[h] {
		if a.states[i].Equal(s) {
			return i
		}
	}
	i := int32(len(a.states))
	a.states, a.known[h] = append(a.states, s), append(a.known[h], i)
	a.bytes += semantics.Footprint(s)
	return i
}

// step returns the next state and the response, for an input in a state.
func (a *automaton) step(from, input int32) (to int32, output string) {
	t := transition{from, input}
	r, known := a.transitions[t]
	if !known {
		s, o := a.states[from], a.inputs[input]
		// The search notices an exhausted budget at its next step.
		a.budget.Spend(work.TransitionCost + semantics.CopyCost(s))
		if !a.reads[input] {
			s = s.Clone()
		}
		r = result{from, semantics.Respond(s, o.Input, o.Output, a.reads[input])}
		if !a.reads[input] {
			r.state = a.number(s)
		}
		a.transitions[t] = r
	}
	return r.state, r.output
}

// The cache is full when it has grown by this many transitions or bytes.
const (
	manyTransitions = 1 << 16
	manyBytes       = 16 << 20
)

// forget empties a full cache, except for the states of the needed configurations, which it
// renumbers. If those are very many, emptying would gain too little.
func (a *automaton) forget(needed []configuration) {
	hasRoom := len(a.transitions) < manyTransitions && a.bytes < 2*a.kept+manyBytes
	if hasRoom || len(needed) > manyTransitions/4 {
		return
	}
	states := a.states
	a.states, a.known, a.transitions = nil, map[uint64][]int32{}, map[transition]result{}
	a.bytes = 0
	for i := range needed {
		needed[i].state = a.number(states[needed[i].state])
	}
	a.kept = a.bytes
}
