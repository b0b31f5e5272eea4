package explore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/model"
)

// This file compares the protocol's code with the Go specification on the very graph that TLC
// checks. That graph is reduced: it discards the messages that can have no further effect. The rule
// for discarding looks at several nodes, which package space cannot do, so this file has a
// breadth-first search of its own.
//
// A state of the search is a state of the specification, together with the code's local state
// (roles, disk and timers) of each node. The specification's state consists of cells: a cell is one
// node with the messages that were sent to it. In each state, the code and the specification must
// have the same steps. They start in the same state, so they have the same graph.

// A reducedGraph is a search in progress. Local states, cells and messages go by numbers.
type reducedGraph struct {
	*stepComparer                           // compares the steps of one node; its field graph is the specification
	cells         map[cellOf][]cellStep     // the steps from each cell, once they are computed
	pairs         int                       // the number of pairs of a local state and a message compared
	asSent        map[*model.Message]uint32 // the code's number of each message of the specification
	reached       *reachedStates
	edges         int64    // the number of distinct edges so far
	leaving       []uint64 // the edges from the current state: an action and a state
}

// cellOf is the local state of a node's code, and the specification's cell. inbox is the cell
// whose messages it receives. That is its own, or another node's if the node is a learner, which
// does not vote but gets copies of a leader's messages.
type cellOf struct{ node, local, cell, inbox uint32 }

// cellStep is a step from a cell.
type cellStep struct {
	stategraph.Step
	common *step // the same step, with the code's side of it
}

// graphSize is the size of the graph that compareReducedGraph visited.
type graphSize struct {
	Code     int   // the number of distinct states of the role code
	States   int   // the number of specification states that they map to
	Classes  int   // the same, up to client symmetry
	Edges    int64 // the number of distinct labeled edges from the specification states
	Pairs    int   // the number of pairs of a local state and a message ever sent to its node
	Depth    int   // the number of states on the longest shortest path
	Complete bool  // every state was visited
}

// compareReducedGraph visits every state of the graph that TLC checks. If limit is not 0, it gives
// up after that many states. The error describes the first difference.
func compareReducedGraph(ctx context.Context, d *Driver, limit int) (g graphSize, err error) {
	r := &reducedGraph{stepComparer: newStepComparer(d), cells: map[cellOf][]cellStep{},
		asSent: map[*model.Message]uint32{}}
	r.reached = newReachedStates(r.graph, len(d.config.Nodes))
	g.Depth, g.Complete, err = r.explore(ctx, limit)
	g.Code, g.States, g.Classes, g.Edges, g.Pairs = r.reached.visited.Len(), r.reached.states.Len(),
		r.reached.classes.Len(), r.edges, r.pairs
	return g, err
}

// explore visits every state, and returns an error at the first difference. depth is the number of
// states on the longest shortest path.
func (r *reducedGraph) explore(ctx context.Context, limit int) (depth int, complete bool, err error) {
	state, locals, err := r.initial()
	if err != nil {
		return 0, false, fmt.Errorf("%w: after 0 steps: %w", ErrDiffers, err)
	}
	// In a list of local states, index 0 is reserved for the number of the specification's state.
	r.reached.add(state, append([]uint32{0}, locals...), reachedBy{parent: -1})
	for from := 0; from < len(r.reached.how); {
		depth++
		for to := len(r.reached.how); from < to; from++ {
			overLimit := limit > 0 && r.reached.states.Len() > limit
			if ctx.Err() != nil || overLimit {
				return depth, false, ctx.Err()
			}
			if err := r.expand(from); err != nil {
				return depth, false, err
			}
		}
	}
	return depth, true, r.compareDiscarded()
}

// expand takes each step of the state with the number at. locals[n+1] is the local state of node n.
func (r *reducedGraph) expand(at int) error {
	state, locals := r.reached.at(at)
	after := make([]uint32, len(locals))
	r.leaving = r.leaving[:0]
	for n := range r.config.Nodes {
		steps, err := r.stepsAt(n, locals[n+1], state)
		if err != nil {
			return r.withPath(at, err)
		}
		for i := range steps {
			s := &steps[i]
			to, isEnabled := r.graph.After(state, n, s.Step)
			if !isEnabled {
				continue
			}
			copy(after, locals)
			after[n+1] = s.common.taken.Local
			id := r.reached.add(to, after, reachedBy{parent: at, node: n, step: &s.common.taken})
			r.leaving = append(r.leaving, uint64(s.common.action)<<32|uint64(id))
		}
	}
	// Several states may share a state of the specification. Only the first counts its edges.
	if r.reached.how[at].fresh {
		slices.Sort(r.leaving)
		r.edges += int64(len(slices.Compact(r.leaving)))
	}
	return nil
}

// compareDiscarded compares the steps that the reduction may have hidden: each node, in each of its
// local states, receives each message that was ever sent to it. TLC shows that messages that
// contradict the node's decisions never arrive.
func (r *reducedGraph) compareDiscarded() error {
	messages := uint32(r.Messages())
	for n := range r.config.Nodes {
		var inbox []uint32
		for id := range messages {
			if r.Message(id).To == n {
				inbox = append(inbox, id)
			}
		}
		for local := range uint32(r.Locals(n)) {
			for _, id := range inbox {
				if contradicts(r.known[n][local], r.effects[id].message) {
					continue
				}
				r.pairs++
				if _, err := r.compareSteps(n, local, id); err != nil {
					return fmt.Errorf("%w: with a message that is left out: %w", ErrDiffers, err)
				}
			}
		}
	}
	return nil
}

// contradicts reports whether m has another decision for a slot than node x.
func contradicts(x *model.Node, m *model.Message) bool {
	told := m.Decisions
	if m.Type == model.Decision {
		told = told.Put(m.Slot, m.Proposal)
	}
	return slices.ContainsFunc(told, func(e model.Entry[model.Proposal]) bool {
		differsIn := func(decisions model.Table[model.Proposal]) bool {
			known, ok := decisions.Get(e.Slot)
			return ok && known != e.Value
		}
		return differsIn(x.Replica.Decisions) || differsIn(x.Bootstrap.Decisions)
	})
}

// stepsAt returns the steps of node n in a state.
func (r *reducedGraph) stepsAt(n int, local uint32, state []uint32) (list []cellStep, err error) {
	if !slices.Contains(r.config.Learners, n+1) {
		return r.stepsOf(cellOf{uint32(n), local, state[n], state[n]})
	}
	for i := range r.config.Nodes {
		steps, err := r.stepsOf(cellOf{uint32(n), local, state[n], state[i]})
		if err != nil {
			return nil, err
		}
		list = append(list, steps...)
	}
	return list, nil
}

// stepsOf returns the steps from a cell.
func (r *reducedGraph) stepsOf(at cellOf) (list []cellStep, err error) {
	if list, known := r.cells[at]; known {
		return list, nil
	}
	var inbox []uint32
	for _, m := range r.graph.Cell(at.inbox).Inbox {
		if self := int(at.node) + 1; m.To != self {
			if r.config.Reaches(m, self) {
				copied := *m
				copied.To = self
				inbox = append(inbox, r.codeMessage(&copied))
			}
			continue
		}
		id, known := r.asSent[m]
		if !known {
			id = r.codeMessage(m)
			r.asSent[m] = id
		}
		inbox = append(inbox, id)
	}
	// The steps that receive no message are listed once, with the node's own inbox.
	if at.inbox == at.cell {
		inbox = append(inbox, noMessage)
	}
	for _, id := range inbox {
		steps, err := r.compareSteps(int(at.node), at.local, id)
		if err != nil {
			return nil, err
		}
		for i := range steps {
			list = append(list, cellStep{r.graph.StepOf(at.cell, steps[i].Transition), &steps[i]})
		}
	}
	r.cells[at] = list
	return list, nil
}

// withPath adds the path to the state where code and specification differ.
func (r *reducedGraph) withPath(at int, err error) error {
	var path []string
	for i, s := range r.reached.path(at) {
		path = append(path, fmt.Sprintf("%3d. %s", i+1, r.Describe(s.node, *s.step)))
	}
	return fmt.Errorf("%w: after %d steps: %w\n%s", ErrDiffers, len(path), err, strings.Join(path, "\n"))
}
