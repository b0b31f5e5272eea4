package nodes

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"multipaxos/checker/space"
	"multipaxos/internal/rescue"
)

// An input is an order, or a message if order is empty.
type input struct {
	order   string
	from    int
	message string
}

func (in input) apply(n Node, out *Out) bool {
	if in.order != "" {
		return n.Do(in.order, out)
	}
	return n.Receive(in.from, in.message, out)
}

// An inputLog is an immutable list of the inputs that a node has accepted, the latest first. nil is
// the empty list.
type inputLog struct {
	previous *inputLog
	in       input
}

func (l *inputLog) with(in input) *inputLog { return &inputLog{l, in} }

// rebuild returns a new node that has received the inputs.
func (p *plan) rebuild(id int, l *inputLog) Node {
	inputs := make([]*input, 0, 32)
	for ; l != nil; l = l.previous {
		inputs = append(inputs, &l.in)
	}
	n, out := p.New(id), &Out{id: id, replaying: true}
	for _, in := range slices.Backward(inputs) {
		in.apply(n, out)
	}
	return n
}

// A verdictPanic carries an error through the methods of a Node, which have no error result.
type verdictPanic struct{ err error }

// abort ends the current protect call, and with it the search, without a verdict.
func abort(err error) { panic(verdictPanic{&space.ModelError{Err: err}}) }

func isModelError(err error) bool {
	_, ok := errors.AsType[*space.ModelError](err)
	return ok
}

// protect calls code of the system under test, and turns a panic into an error.
func protect(call func() error) error {
	return rescue.Do(func() (err error) {
		defer func() {
			switch p := recover().(type) {
			case nil:
			case verdictPanic:
				err = p.err
			default:
				panic(p) // The stack is still intact, for rescue to describe.
			}
		}()
		return call()
	}, "/checker/nodes.(*", "/checker/nodes.input.", "/checker/nodes.protect")
}

// A turn is an input for a node, as a scheduler chose it.
type turn struct {
	node int
	input
	action int    // action is the index of an order in plan.actions, or noAction.
	text   string // text describes a message.
	hangs  bool   // hangs means that the step did not return.
}

const noAction = -1

func (m *message) turn() turn {
	return turn{node: m.to, input: input{from: m.from, message: m.body}, action: noAction, text: m.text}
}

// A packet is a message in flight.
type packet struct {
	message
	priority  float64 // priority is drawn by the random scheduler; 0 means not yet.
	delivered bool    // delivered is set by the shrinker, which keeps messages that may be duplicated.
}

// An execution is one run of live nodes under the rules. Unlike Explore, it merges no states.
type execution struct {
	*plan
	nodes    []Node
	statuses []Status
	inputs   []*inputLog
	network  []*packet // network holds the messages in flight, the oldest first.
	history  *history
	coverage *coverage

	turns []turn        // turns holds the steps since the setup.
	out   *Out          // out holds the effects of the last step.
	err   error         // err is the violation that ended the run, or a *space.ModelError.
	begun atomic.Uint64 // begun counts the attempted steps, for the watchdog.

	// shadow, if not nil, compares each step with the exhaustive search.
	shadow *shadow
}

// start creates the nodes and carries out the orders in Before. A violation during the setup is in
// the execution's err; the error result is about the model.
func (p *plan) start() (*execution, error) {
	x := &execution{plan: p, statuses: make([]Status, p.Size), inputs: make([]*inputLog, p.Size),
		history: p.newHistory(), coverage: p.newCoverage()}
	if err := protect(x.setUp); err != nil {
		return nil, fmt.Errorf("model %s: during the setup: %w", p.Name, err)
	}
	return x, nil
}

func (x *execution) setUp() error {
	for id := 1; id <= x.Size; id++ {
		x.nodes = append(x.nodes, x.New(id))
	}
	for id := 1; id <= x.Size && x.err == nil; id++ {
		x.err = x.check(id, "", nil)
	}
	if err := x.settle(); err != nil {
		return err
	}
	for _, a := range x.before {
		if x.err != nil {
			return nil
		}
		if !x.apply(a.node, input{order: a.order}) {
			return fmt.Errorf("node N%d refuses the order %q", a.node, a.order)
		}
		if err := x.settle(); err != nil {
			return err
		}
	}
	if x.err == nil {
		x.coverage.addConditions(x.Sometimes, x.nodes)
	}
	x.coverage.addHistory(x.history)
	return nil
}

// maxSettleSteps is the number of steps after which the setup counts as endless.
const maxSettleSteps = 10_000

// settle does all deferred work and delivers all messages, except those that nodes refuse.
func (x *execution) settle() error {
	for range maxSettleSteps {
		if x.err != nil || !x.doDeferredWork() && !x.deliverOldest() {
			return nil
		}
	}
	return fmt.Errorf("the nodes are still busy after %d steps: messages must die down, "+
		"and an order in Always must be refused when there is nothing to do", maxSettleSteps)
}

func (x *execution) doDeferredWork() bool {
	for id := 1; id <= x.Size; id++ {
		for _, order := range x.Always {
			if x.apply(id, input{order: order}) {
				return true
			}
		}
	}
	return false
}

func (x *execution) deliverOldest() bool {
	for at, m := range x.network {
		if x.deliverable(at) && x.apply(m.to, m.turn().input) {
			x.remove(at)
			return true
		}
	}
	return false
}

// deliverable reports whether the network allows the message at an index to arrive next.
func (x *execution) deliverable(at int) bool {
	m := x.network[at]
	sameLink := func(o *packet) bool { return o.from == m.from && o.to == m.to }
	return !x.FIFO || !slices.ContainsFunc(x.network[:at], sameLink)
}

func (x *execution) remove(at int) { x.network = slices.Delete(x.network, at, at+1) }

// step gives a node its turn, and reports whether the node accepted it. The caller removes a
// delivered message from the network; new ones are appended.
func (x *execution) step(t turn) (accepted bool) {
	x.turns = append(x.turns, t)
	x.begun.Add(1)
	err := protect(func() error {
		if accepted = x.apply(t.node, t.input); accepted && x.err == nil {
			x.coverage.addConditions(x.Sometimes, x.nodes)
		}
		return nil
	})
	if err != nil {
		x.err = err
		return true
	}
	if x.shadow != nil {
		if err := x.shadow.follow(x, t, accepted); err != nil {
			x.err = err
		}
	}
	if !accepted {
		x.turns = x.turns[:len(x.turns)-1]
	} else if t.action != noAction {
		x.coverage.taken[t.action] = true
	}
	return accepted
}

// apply gives a node an input. If the node accepts it, apply sends its messages and checks the
// rules.
func (x *execution) apply(id int, in input) bool {
	if x.out = (&Out{id: id}); !in.apply(x.nodes[id-1], x.out) {
		return false
	}
	x.inputs[id-1] = x.inputs[id-1].with(in)
	for _, m := range x.out.sent {
		if x.has(m.to) {
			x.network = append(x.network, &packet{message: m})
		}
	}
	x.err = x.check(id, in.order, x.out.answers)
	return true
}

// has reports whether the model has a node with this ID.
func (p *plan) has(id int) bool { return id >= 1 && id <= p.Size }

// check applies the rules after a step of a node.
func (x *execution) check(id int, order string, answers []answer) error {
	before, status := x.statuses[id-1], &x.statuses[id-1]
	*status = x.nodes[id-1].Status().clone()
	x.coverage.addStep(id, status, answers)
	if err := x.history.add(x.observe(id, order, &before, status, answers)...); err != nil {
		return err
	}
	changed := !status.equal(&before)
	for other := 1; changed && other <= x.Size; other++ {
		if i, k := min(id, other), max(id, other); i != k {
			if err := x.checkPair(i, &x.statuses[i-1], k, &x.statuses[k-1]); err != nil {
				return err
			}
		}
	}
	return x.checkInvariant(x.nodes)
}
