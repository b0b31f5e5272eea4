package stategraph

// This file lets package explore compare the protocol's code with the Go specification, step by
// step. The explorer runs the code, turns each of its steps into a Transition, and checks that the
// specification has the same transitions. It then applies them to whole states here.
//
// All parts of a state are interned: equal parts get equal numbers. A cell is one node with the
// messages sent to it. A Transition is a step of a node with at most one message, and a Step is the
// same step in a cell.

import (
	"slices"

	"multipaxos/checker/model"
)

// Graph is the state graph of a model, for a search that supplies its own steps. A state is a list
// of numbers: a cell for each node, and one number for the answers and crashes. If the model treats
// clients as interchangeable (symmetry), only Canonical makes use of that. A Graph is not safe for
// concurrent use.
type Graph struct {
	w         *worker
	symmetric *worker // the worker that renames clients; nil if the model has no symmetry
}

// NewGraph returns the graph of c, without its invariants.
func NewGraph(c *model.Config) *Graph {
	plain := *c
	plain.Invariants, plain.Properties, plain.Symmetry = nil, nil, false
	g := &Graph{w: newWorker(&plain, newInterner())}
	if c.Symmetry {
		symmetric := plain
		symmetric.Symmetry = true
		g.symmetric = newWorker(&symmetric, g.w.in)
	}
	return g
}

// Init is the initial state.
func (g *Graph) Init() []uint32 { return g.w.initial() }

// Canonical returns the representative of s under the client symmetry, or s if there is none.
func (g *Graph) Canonical(s []uint32) []uint32 {
	if g.symmetric == nil {
		return s
	}
	return g.symmetric.canonical(s)
}

// Cell returns the cell with the given number.
func (g *Graph) Cell(id uint32) *model.Cell { return &g.w.cacheOf(id).cell.Cell }

// CellOf returns the number of the cell with node x and message m, which may be nil.
func (g *Graph) CellOf(x *model.Node, m *model.Message) uint32 {
	at := &model.Cell{Node: x}
	if m != nil {
		at.Inbox = append(at.Inbox, m)
	}
	return g.w.intern(at)
}

// Number returns the number of a node.
func (g *Graph) Number(x *model.Node) uint32 {
	return locked(g.w.in, func() uint32 { return g.w.in.node(x) })
}

// Message returns the number of a message.
func (g *Graph) Message(m *model.Message) uint32 {
	return locked(g.w.in, func() uint32 { return g.w.in.message(m) })
}

// Answers returns the number of a set of answers. It reorders list.
func (g *Graph) Answers(list []model.Answer) uint32 {
	slices.SortFunc(list, model.CompareAnswers)
	return locked(g.w.in, func() uint32 { return g.w.in.answerSet(slices.Compact(list)) })
}

// Step is a step of a cell, in interned form.
type Step struct{ move }

// Action is the step's name.
func (g *Graph) Action(s Step) string { return g.w.actions[s.action].Name }

// Transition is a node's step with at most one message, in interned form.
type Transition struct{ transition }

// Transition returns the transition of an action that leads to node, and sends the given messages
// and answers. messages must be sorted.
func (g *Graph) Transition(action string, node uint32, messages []uint32, answers uint32) Transition {
	at := slices.IndexFunc(g.w.actions, func(a model.Action) bool { return a.Name == action })
	return Transition{locked(g.w.in, func() transition { return g.w.transition(at, node, messages, answers) })}
}

// Transitions returns the steps that the specification allows a node with m, or without a message,
// within the model's bounds on slots and ballots.
func (g *Graph) Transitions(node uint32, m *model.Message) []Transition {
	message := noMessage
	if m != nil {
		message = g.Message(m)
	}
	var list []Transition
	for _, t := range g.w.transitions(node, message) {
		if !g.w.c.IsBounded || g.w.c.Bounded(locked(g.w.in, func() *model.Node { return g.w.in.nodeAt[t.node] })) {
			list = append(list, Transition{t})
		}
	}
	return list
}

// Without returns the transitions of a list that are not in another.
func Without(list, other []Transition) []Transition {
	return slices.DeleteFunc(slices.Clone(list), func(t Transition) bool {
		return slices.ContainsFunc(other, func(u Transition) bool {
			return t.action == u.action && t.node == u.node && t.answers == u.answers && slices.Equal(t.own, u.own) &&
				slices.Equal(t.sent, u.sent)
		})
	})
}

// StepOf returns a transition as a step of a cell.
func (g *Graph) StepOf(id uint32, t Transition) Step {
	return Step{g.w.appendMoves(nil, g.w.cacheOf(id).cell, []transition{t.transition})[0]}
}

// After returns the state after a step of node n, counted from 0. It is valid until the next call.
// ok is false if the model allows no more crashes, or if the node has read with this number before.
func (g *Graph) After(s []uint32, n int, step Step) (to []uint32, ok bool) {
	if !g.w.isEnabled(s, n, &step.move) {
		return nil, false
	}
	return g.w.step(s, n, &step.move), true
}

// State decodes s.
func (g *Graph) State(s []uint32) *model.State {
	var into model.State
	g.w.state(s, &into)
	return &into
}

// Changes describes a step's changes of the node, its messages and its answers.
func (g *Graph) Changes(id uint32, s Step) []string {
	from, to := g.Cell(id), g.Cell(s.unreduced) // the next cell, with all of its messages
	after := &model.Cell{Node: to.Node, Inbox: slices.Clone(to.Inbox)}
	for _, p := range s.sent {
		for _, m := range g.w.in.setAt[p.set] {
			after.Inbox = append(after.Inbox, g.w.in.messageAt[m])
		}
	}
	changes := g.w.c.Changes(&model.State{Cells: []*model.Cell{from}},
		&model.State{Cells: []*model.Cell{after}, Answers: g.w.in.lookUpAnswers(s.answers)})
	if len(changes) == 0 {
		return []string{"nothing changes"}
	}
	return changes
}
