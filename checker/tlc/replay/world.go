package replay

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/explore"
	"multipaxos/checker/model"
	"multipaxos/checker/space"
)

// This file runs the role code in the states of a replayed behavior. Three forms of a state meet
// here: TLC prints it as text, the role code keeps its own structs, and both are converted to the
// types of the Go specification, in which they are compared. A world is such a converted state. TLC
// may name only the action of a step, so outcomes tries every event that fits. An event is an
// action with its node and other parameters.

// cluster holds the data that all states of a behavior share.
type cluster struct {
	*Model
	config *model.Config
	code   *explore.Driver                 // runs the protocol's code
	texts  map[string]string               // TLC's text of each message, by key
	nodes  map[nodeKey]*item[model.Node]   // the parsed nodes
	sent   map[string]*item[model.Message] // the parsed messages, by text
}

// A nodeKey is a node's index and the texts of its variables.
type nodeKey struct {
	n     int
	texts nodeTexts
}

// An item is a part of a state, with its canonical encoding as the key.
type item[T any] struct {
	key   string
	value *T
}

func compareItems[T any](a, b *item[T]) int { return cmp.Compare(a.key, b.key) }

func sameItems[T any](a, b []*item[T]) bool {
	return slices.EqualFunc(a, b, func(a, b *item[T]) bool { return a.key == b.key })
}

// insertSorted returns a sorted list with one more item.
func insertSorted[T any](list []*item[T], x *item[T]) []*item[T] {
	at, found := slices.BinarySearchFunc(list, x, compareItems[T])
	if found {
		return list
	}
	return slices.Insert(slices.Clone(list), at, x)
}

// text returns TLC's text of a message, or its key if TLC never showed it.
func (c *cluster) text(m *item[model.Message]) string { return cmp.Or(c.texts[m.key], m.key) }

// A world is a global state, in the specification's terms.
type world struct {
	nodes   []*item[model.Node]
	msgs    []*item[model.Message] // sorted by key
	answers []*item[model.Answer]  // sorted by key
	crashes int

	locals []uint32 // the code's number for each node's state; nil in a state from TLC
}

func (w *world) equal(s *world) bool {
	return w.crashes == s.crashes && sameItems(w.nodes, s.nodes) && sameItems(w.msgs, s.msgs) &&
		sameItems(w.answers, s.answers)
}

// state converts w to a model.State.
func (w *world) state() *model.State {
	s := &model.State{Crashes: w.crashes}
	for _, x := range w.nodes {
		s.Cells = append(s.Cells, &model.Cell{Node: x.value})
	}
	for _, m := range w.msgs {
		to := s.Cells[m.value.To-1]
		to.Inbox = append(to.Inbox, m.value)
	}
	for _, a := range w.answers {
		s.Answers = append(s.Answers, *a.value)
	}
	return s
}

func newCluster(m *Model) *cluster {
	return &cluster{Model: m, config: m.config(), texts: map[string]string{}, nodes: map[nodeKey]*item[model.Node]{},
		sent: map[string]*item[model.Message]{}}
}

// newWorld starts the nodes of a model on empty disks. The messages of the initial state count as
// already sent, except for Joins, which the code must send.
func newWorld(c *cluster, first *world) (*world, error) {
	// Unless the model lists its voters, all nodes are voters, even those that have yet to join.
	// But if it then has a founder, no cluster exists yet: all nodes must join, and none is a
	// voter.
	joining, admitted := c.Joining, c.Voters == nil
	if c.Founder != 0 && admitted {
		joining, admitted = c.Nodes, false
	}
	c.code = explore.NewDriver(c.config, convertAll[model.Address](joining), admitted)
	c.code.Volatile = c.Volatile
	w := &world{nodes: make([]*item[model.Node], len(c.Nodes)), locals: make([]uint32, len(c.Nodes))}
	for _, m := range first.msgs {
		switch m.value.Type {
		case model.Join: // Start sends it below
		case model.Propose, model.Prepare, model.Decision:
			w.msgs = append(w.msgs, m)
		default:
			return nil, fmt.Errorf("initial state has an unsupported message: %s", c.text(m))
		}
	}
	for n := range c.Nodes {
		t := c.code.Start(n)
		if err := w.applyStep(c, n, &t); err != nil {
			return nil, err
		}
	}
	return w, nil
}

// applyStep applies a step of node n.
func (w *world) applyStep(c *cluster, n int, step *space.Numbered) error {
	x, err := c.code.After(n, step)
	if err != nil {
		return err
	}
	for _, m := range x.Out {
		w.msgs = insertSorted(w.msgs, &item[model.Message]{m.Key(), &m})
	}
	for _, a := range x.Answers {
		w.answers = insertSorted(w.answers, &item[model.Answer]{a.Key(), &a})
	}
	x.Out, x.Answers = nil, nil
	// A behavior that an earlier release has stored lacks some fields, so they are not compared.
	if c.predatesStoredDecisions {
		dropStoredDecisions(&x)
	}
	if c.predatesLearnerLogs {
		x.Disk.Log = model.Acceptor{}
	}
	w.locals[n], w.nodes[n] = step.Local, &item[model.Node]{x.Key(), &x}
	return nil
}

// outcome is a possible result of an event. The error says why the code cannot take the step.
type outcome struct {
	event Event
	world *world
	err   error
}

// outcomes returns the result of every event that matches want.
func (w *world) outcomes(c *cluster, want Event) (list []outcome) {
	kind, receives := strings.CutPrefix(want.Action, receive)
	for at, m := range w.msgs {
		switch e := (Event{Action: want.Action, Message: c.text(m)}); {
		case want.Action == lose && e.matches(want):
			next := *w
			next.msgs = slices.Delete(slices.Clone(w.msgs), at, at+1)
			list = append(list, outcome{e, &next, nil})
		case receives && m.value.Type.String() == kind:
			list = append(list, w.deliveries(c, e, want, m.value)...)
		}
	}
	for n := range w.locals {
		isOtherNode := want.Node != 0 && int(want.Node) != n+1
		if receives || want.Action == lose || isOtherNode {
			continue
		}
		for _, t := range c.code.Choices(n, w.locals[n]) {
			action, detail, _ := strings.Cut(t.Action, " ")
			if e := eventOf(action, n, detail); e.matches(want) {
				list = append(list, w.outcomeOf(c, e, &t))
			}
		}
	}
	return list
}

// deliveries returns the result of receiving m at each node that matches want. Besides its
// addressee, a learner (a node that does not vote) may receive a copy.
func (w *world) deliveries(c *cluster, e, want Event, m *model.Message) (list []outcome) {
	for n, local := range w.locals {
		if e.Node = uint64(n + 1); !c.config.Reaches(m, n+1) || !e.matches(want) {
			continue
		}
		received := *m
		received.To = n + 1
		if t, ok := c.code.Deliver(n, local, &received); ok {
			list = append(list, w.outcomeOf(c, e, &t))
		}
	}
	return list
}

// outcomeOf returns the outcome of a step of the code.
func (w *world) outcomeOf(c *cluster, e Event, step *space.Numbered) outcome {
	next := *w
	next.nodes, next.locals = slices.Clone(w.nodes), slices.Clone(w.locals)
	if model.Crashes(e.Action) {
		next.crashes++
	}
	err := next.applyStep(c, int(e.Node)-1, step)
	return outcome{e, &next, err}
}

// eventOf parses a step's description from package explore. The detail names a command, a read, a
// slot or a member. No text matches two of the formats, so their order does not matter.
func eventOf(action string, n int, detail string) Event {
	e := Event{Action: action, Node: uint64(n + 1)}
	for format, fields := range map[string][]any{"c%d#%d": {&e.Client, &e.Seq}, "%d": {&e.Seq},
		"slot %d": {&e.Slot}, "N%d": {&e.Member}} {
		if read, _ := fmt.Sscanf(detail, format, fields...); read == len(fields) {
			return e
		}
	}
	return e
}
