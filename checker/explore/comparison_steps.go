package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/model"
	"multipaxos/checker/space"
)

// This file compares the protocol's code with the Go specification, one node at a time: from the
// same state and with the same message, both must have the same steps. It lists the code's steps,
// translates each to the specification's terms, and reports a step that only one side has.
//
// Both sides give numbers to their states and messages, and their numbers differ. A number named
// local or message is the code's. "The graph" is the specification's side, a stategraph.Graph.

// noMessage is the message number of a step that receives none.
const noMessage = ^uint32(0)

// A stepComparer compares the steps of the code with the specification's. On both sides, a node's
// step depends only on its state and on the message that it receives. So each step is executed and
// compared once, however many states have it.
type stepComparer struct {
	*Driver // runs the code; its field known has the local states that are translated
	config  *model.Config
	graph   *stategraph.Graph
	sets    *intern.Sets      // interns sets of the graph's messages
	done    map[input][]step  // the steps that are already compared
	locals  map[ofNode]uint32 // the graph's numbers of local states
	sends   map[ofNode]sent   // the translation of each of the code's message sets
}

// input is a local state of a node, and the message that it receives, or none.
type input struct{ node, local, message uint32 }

// An ofNode is the number of a local state or of a set of messages, with the node that it belongs
// to.
type ofNode struct{ node, number uint32 }

// sent is what a node has sent: the numbers of a set of messages and of a set of answers.
type sent struct{ messages, answers uint32 }

// step is a step that both sides have.
type step struct {
	stategraph.Transition
	sent
	taken  space.Numbered // the code's step
	action int            // an index into the model's Next
	node   uint32         // the graph's number of the node after the step
}

func newStepComparer(d *Driver) *stepComparer {
	c := d.config
	kept := *c
	kept.EitherRestart = false // the code has only one kind
	kept.Next = slices.DeleteFunc(slices.Clone(c.Next), func(name string) bool {
		return c.MaxCrashes == 0 && model.Crashes(name)
	})
	return &stepComparer{Driver: d, config: &kept, graph: stategraph.NewGraph(&kept), sets: intern.NewSets(),
		done: map[input][]step{}, locals: map[ofNode]uint32{}, sends: map[ofNode]sent{}}
}

// start is the name of the initial states in errors.
const start = "Init"

// initial compares the initial states. It returns the specification's, and the local states of the
// code.
func (s *stepComparer) initial() (state, locals []uint32, err error) {
	state = s.graph.Init()
	code := model.State{}
	for range s.config.Nodes {
		code.Cells = append(code.Cells, &model.Cell{})
	}
	for n, cell := range code.Cells {
		t := s.Start(n)
		x, err := s.After(n, &t)
		if err != nil {
			return nil, nil, fmt.Errorf("%s at N%d: %w", start, n+1, err)
		}
		cell.Node = &x
		for i := range x.Out {
			to := code.Cells[x.Out[i].To-1]
			to.Inbox = append(to.Inbox, &x.Out[i])
		}
		locals = append(locals, t.Local)
	}
	if changes := s.config.Changes(s.graph.State(state), &code); len(changes) > 0 {
		err = fmt.Errorf("%s at N1: the initial states differ (specification → code):\n%s", start,
			strings.Join(changes, "\n"))
	}
	return state, locals, err
}

// compareSteps returns the steps of node n in a local state with a message of the code, or without
// any. The error is the difference from the specification's steps.
func (s *stepComparer) compareSteps(n int, local, message uint32) (list []step, err error) {
	at := input{uint32(n), local, message}
	if list, known := s.done[at]; known {
		return list, nil
	}
	var taken []space.Numbered
	var m *model.Message
	if message == noMessage {
		taken = s.Choices(n, local) // restarts, clients' calls and timers
	} else {
		e, err := s.effect(message)
		if err != nil {
			return nil, err
		}
		m = e.message
		if t, ok := s.Receive(n, local, message); ok {
			taken = append(taken, t)
		}
	}
	var ofCode []stategraph.Transition
	for _, t := range taken {
		x, err := s.translateStep(n, t)
		if err != nil {
			action, _, _ := strings.Cut(t.Action, " ")
			return nil, fmt.Errorf("%s at N%d: %w", action, n+1, err)
		}
		list, ofCode = append(list, x), append(ofCode, x.Transition)
	}
	node, err := s.number(n, local)
	if err != nil {
		return nil, err
	}
	ofSpec := s.graph.Transitions(node, m)
	onlyCode, onlySpec := stategraph.Without(ofCode, ofSpec), stategraph.Without(ofSpec, ofCode)
	if len(onlyCode)+len(onlySpec) > 0 {
		return nil, s.difference(s.known[n][local], m, onlyCode, onlySpec)
	}
	s.done[at] = list
	return list, nil
}

// translateStep translates a step of the code.
func (s *stepComparer) translateStep(n int, t space.Numbered) (x step, err error) {
	name, _, _ := strings.Cut(t.Action, " ")
	x = step{taken: t, action: slices.Index(s.config.Next, name)}
	if t.Err != nil {
		return x, fmt.Errorf("the code: %w", t.Err)
	}
	if x.action < 0 {
		return x, errors.New("the code takes an action that the model does not enable")
	}
	if x.node, err = s.number(n, t.Local); err != nil {
		return x, err
	}
	if x.sent, err = s.translateSent(n, t.Sent); err != nil {
		return x, err
	}
	x.Transition = s.graph.Transition(name, x.node, s.sets.Members[x.messages], x.answers)
	return x, nil
}

// number returns the graph's number of a local state.
func (s *stepComparer) number(n int, local uint32) (uint32, error) {
	at := ofNode{uint32(n), local}
	id, known := s.locals[at]
	if !known {
		x, err := s.Driver.node(n, local)
		if err != nil {
			return 0, err
		}
		id = s.graph.Number(x)
		s.locals[at] = id
	}
	return id, nil
}

// translateSent translates a set of the code's messages of node n. The code's set also holds the
// answers to clients, which the specification keeps apart.
func (s *stepComparer) translateSent(n int, set uint32) (x sent, err error) {
	at := ofNode{uint32(n), set}
	if x, known := s.sends[at]; known {
		return x, nil
	}
	var messages []uint32
	var answers []model.Answer
	for _, id := range s.Sent(n, set) {
		translated, err := s.effect(id)
		if err != nil {
			return x, err
		}
		if translated.message == nil {
			answers = append(answers, translated.answer)
			continue
		}
		// translated.number caches the graph's number plus 1, so that 0 can mean unknown.
		if translated.number == 0 {
			translated.number = s.graph.Message(translated.message) + 1
		}
		messages = append(messages, translated.number-1)
	}
	slices.Sort(messages)
	x = sent{s.sets.ID(slices.Compact(messages)), s.graph.Answers(answers)}
	s.sends[at] = x
	return x, nil
}

// difference describes the steps of a node with a message that only one side has.
func (s *stepComparer) difference(x *model.Node, m *model.Message, onlyCode, onlySpec []stategraph.Transition) error {
	cell := s.graph.CellOf(x, m)
	var b strings.Builder
	for _, side := range []struct {
		name string
		list []stategraph.Transition
	}{{"the specification", onlySpec}, {"the code", onlyCode}} {
		for _, t := range side.list {
			step := s.graph.StepOf(cell, t)
			fmt.Fprintf(&b, "%s at N%d: only %s has this step:\n    %s\n", s.graph.Action(step), x.Self, side.name,
				strings.Join(s.graph.Changes(cell, step), "\n    "))
		}
	}
	lines := s.config.Show(&model.State{Cells: []*model.Cell{s.graph.Cell(cell)}})
	return fmt.Errorf("%sfrom this state and message:\n    %s", b.String(), strings.Join(lines, "\n    "))
}
