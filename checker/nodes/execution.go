package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"multipaxos/checker/internal/rescue"
	"multipaxos/checker/space"
	"multipaxos/internal/system/stall"
)

// This file executes one run: it gives live nodes their inputs, keeps the messages in flight, and
// applies the rules after each step. The caller chooses the inputs.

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
	n, out := p.newNode(id), &Out{id: id, replaying: true}
	for _, in := range slices.Backward(inputs) {
		in.apply(n, out)
	}
	return n
}

// A verdictPanic carries an error through the methods of a Node, which have no error result.
type verdictPanic struct{ err error }

// abort ends the current protect call, and with it the search, without a verdict.
func abort(err error) { panic(verdictPanic{&space.ModelError{Err: err}}) }

func modelErrorf(format string, args ...any) error {
	return &space.ModelError{Err: fmt.Errorf(format, args...)}
}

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

	// These fields record what the step did, so that a run can be shown without repeating it.
	out    *Out
	status *Status // status is nil if the step failed.
}

const noAction = -1

func (m *message) turn() turn {
	return turn{node: m.to, from: m.from, message: m.body, action: noAction, text: m.text}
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
	users    []Node // users holds the nodes as Model.New returned them, for properties.
	statuses []Status
	inputs   []*inputLog
	network  []*packet // network holds the messages in flight, the oldest first.
	history  *history
	coverage *coverage

	first []Status      // first holds the statuses after the setup. It is nil during the setup.
	turns []turn        // turns holds the steps since the setup, or those of the setup during it.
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
	var err error
	if stuck := x.watch(context.Background(), func() { err = protect(x.setUp) }); stuck != x {
		return nil, stuck.withEvidence(fmt.Errorf("during the setup: %w", stuck.err))
	}
	if err = cmp.Or(err, onlyModelError(x.err)); err != nil {
		return nil, x.withEvidence(fmt.Errorf("during the setup: %w", err))
	}
	x.first, x.turns = slices.Clone(x.statuses), nil
	return x, nil
}

func onlyModelError(err error) error {
	if isModelError(err) {
		return err
	}
	return nil
}

// grace is the time that work which has begun may take beyond a time limit.
const grace = 1500 * time.Millisecond

// watch runs work, which takes steps of x, and checks the calls of a Workload. It returns x, unless
// a step hangs: x is then still in use, and the result holds only its turns and the error.
func (x *execution) watch(ctx context.Context, work func()) *execution {
	// Only an interrupt hurries the watchdog. At a time limit, a slow step must not count as a hang.
	stalled := stall.Watch{Hurry: x.interrupt}.Do(&x.begun, work)
	if stalled == nil {
		var ended time.Time
		x.checkCalls(func() bool {
			if ended.IsZero() && ctx.Err() != nil {
				ended = time.Now()
			}
			return !ended.IsZero() && time.Since(ended) > grace
		})
		return x
	}
	turns := slices.Clone(x.turns)
	if len(turns) > 0 {
		turns[len(turns)-1].hangs, turns[len(turns)-1].out = true, nil
	}
	return &execution{plan: x.plan, first: x.first, turns: turns, err: stalled, coverage: x.newCoverage()}
}

func (x *execution) setUp() error {
	for id := 1; id <= x.Size; id++ {
		n := x.newNode(id)
		x.nodes, x.users = append(x.nodes, n), append(x.users, unwrap(n))
	}
	for id := 1; id <= x.Size && x.err == nil; id++ {
		x.statuses[id-1] = x.nodes[id-1].Status().clone()
		x.err = x.check(id, "", Status{}, &Out{})
	}
	if err := x.settle(); err != nil {
		return err
	}
	for _, a := range x.before {
		if x.err != nil {
			return nil
		}
		if !x.apply(turn{node: a.node, order: a.order}) {
			return fmt.Errorf("node N%d refuses the order %q", a.node, a.order)
		}
		if err := x.settle(); err != nil {
			return err
		}
	}
	if x.err == nil {
		x.coverage.addConditions(x.Sometimes, x.users)
		for name, holds := range x.Eventually {
			x.coverage.metAtStart[name] = holds(x.users)
		}
	}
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
	x.turns = x.turns[:40] // The start shows the pattern.
	return fmt.Errorf("the nodes are still busy after %d steps: messages must die down, and an order in Always "+
		"must be refused when there is nothing to do; timers belong in May or Timeouts", maxSettleSteps)
}

func (x *execution) doDeferredWork() bool {
	for id := 1; id <= x.Size; id++ {
		for _, order := range x.Always {
			if x.apply(turn{node: id, order: order}) {
				return true
			}
		}
	}
	return false
}

func (x *execution) deliverOldest() bool {
	for at, m := range x.network {
		if x.deliverable(at) && x.apply(m.turn()) {
			x.consume(at)
			return true
		}
	}
	return false
}

// deliverable reports whether the network allows the message at an index to arrive next.
func (x *execution) deliverable(at int) bool {
	m := x.network[at]
	return !x.ordered() || m.connects() || !slices.ContainsFunc(x.network[:at], m.sharesLink)
}

func (m *packet) sharesLink(o *packet) bool { return o.from == m.from && o.to == m.to }

// consume removes a delivered message, and on an ordered link those that it has overtaken.
func (x *execution) consume(at int) {
	m := x.network[at]
	if x.remove(at); m.connects() {
		x.network = append(slices.DeleteFunc(x.network[:at:at], m.sharesLink), x.network[at:]...)
	}
}

func (x *execution) remove(at int) { x.network = slices.Delete(x.network, at, at+1) }

// step gives a node its turn, and reports whether the node accepted it. The caller removes a
// delivered message from the network; new ones are appended.
func (x *execution) step(t turn) (accepted bool) {
	err := protect(func() error {
		if accepted = x.apply(t); accepted && x.err == nil {
			x.coverage.addConditions(x.Sometimes, x.users)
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
	if !accepted && x.err != nil {
		x.turns = append(x.turns, t) // The refusal is what went wrong.
	} else if accepted && t.action != noAction {
		x.coverage.taken[t.action] = true
	}
	return accepted
}

// apply gives a node an input. If the node accepts it, apply records the turn, sends its messages
// and checks the rules. A turn that panics or hangs is recorded too.
func (x *execution) apply(t turn) bool {
	id, at := t.node, len(x.turns)
	x.out = &Out{id: id}
	t.out, t.status = x.out, nil
	x.turns = append(x.turns, t)
	x.begun.Add(1)
	if !t.input.apply(x.nodes[id-1], x.out) {
		x.turns = x.turns[:at]
		return false
	}
	x.inputs[id-1] = x.inputs[id-1].with(t.input)
	for _, m := range x.out.sent {
		if x.has(m.to) {
			x.network = append(x.network, &packet{message: m})
		}
	}
	before, after := x.statuses[id-1], x.nodes[id-1].Status().clone()
	x.statuses[id-1], x.turns[at].status = after, &after
	x.err = x.check(id, t.order, before, x.out)
	return true
}

// has reports whether the model has a node with this ID.
func (p *plan) has(id int) bool { return id >= 1 && id <= p.Size }

// check applies the rules after a step of a node.
func (x *execution) check(id int, order string, before Status, out *Out) error {
	status := &x.statuses[id-1]
	x.history.registers.turns = len(x.turns)
	err := x.history.add(x.observe(id, order, &before, status, out.answers)...)
	if x.first == nil { // The setup cannot be cut short afterwards.
		err = cmp.Or(err, x.history.registers.check(neverStopped))
	}
	x.coverage.addStep(id, status, out.sent, out.answers)
	for _, a := range out.answers {
		x.coverage.addAnswer(a, x.history.verb(a.call))
	}
	if err != nil {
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
	return x.checkInvariant(x.users)
}
