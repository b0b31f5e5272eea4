package explore

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"multipaxos/checker/conform"
	"multipaxos/checker/internal/frozen"
	"multipaxos/checker/model"
	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file checks the exploration against simulated runs: while a run stays within the bounds of a
// model, each of its states must be one that the exploration has visited.

// ErrUnreached reports that a run reached a state that the exploration did not find.
var ErrUnreached = errors.New("explore: a run reached a state that the search did not")

// Reachable holds all reachable states of a model, on which the role code and the specification
// agree.
type Reachable struct {
	Model   Model
	States  int // the number of specification states
	visited space.Visited
	compare *conform.Comparison
}

// Reach visits every state of a model, and compares it with the specification. It returns
// ErrDiffers for a difference.
func Reach(ctx context.Context, name string, c *model.Config, workers int) (*Reachable, error) {
	m, err := FromSpec(name, c)
	if err != nil {
		return nil, err
	}
	if err := m.checkMatchesRuns(); err != nil {
		return nil, err
	}
	var report strings.Builder
	v, compare, err := Options{Model: m, Workers: workers, Equal: c}.visit(ctx, &report,
		newProtocol(m, paxos.Constructors{}))
	if err != nil {
		return nil, err
	}
	if !v.Complete {
		return nil, fmt.Errorf("%w: model %s:\n%s", ErrDiffers, name, report.String())
	}
	states, _ := compare.Size()
	return &Reachable{m, int(states), v, compare}, nil
}

// checkMatchesRuns returns an error if the model omits something that simulated runs do. Only its
// bounds may restrict them.
func (m *Model) checkMatchesRuns() error {
	if !m.Follow || !m.Heartbeats || m.Founder == 0 {
		return fmt.Errorf("explore: model %s needs Follow, Heartbeats and a Founder to match simulated runs", m.Name)
	}
	for _, action := range frozen.Actions {
		if !model.Crashes(action) && !m.enables(action) {
			return fmt.Errorf("explore: model %s needs action %s to match simulated runs", m.Name, action)
		}
	}
	return nil
}

// NewJournal returns the state machine of all models. Runs must use it, with the names of commands
// as their inputs, to have the states of a model.
func NewJournal() paxos.Machine { return &recordingMachine{} }

// Walk takes random steps, and calls see with the key of the state after each. All steps that
// change something are equally likely.
func (r *Reachable) Walk(steps int, random *rand.Rand, see func(state uint64)) error {
	k, err := r.visited.Walker()
	if err != nil {
		return err
	}
	w := r.compare.Worker()
	for range steps {
		count := k.Choices()
		if count == 0 {
			break
		}
		k.Take(random.IntN(count))
		see(w.Key(k.State()))
	}
	return nil
}

// Visit follows a run through the states of a model.
type Visit struct {
	reachable *Reachable
	protocol  *protocol
	run       *conform.Run
	nodes     []visitor
	crashes   int
	left      bool // the run has left the model's bounds for good
}

// A visitor is a node's state in the run. A crash and the following start are one step.
type visitor struct {
	started bool // it has started at least once
	disk    paxos.Durable
}

// Follow returns a Visit at the start of a run.
func (r *Reachable) Follow() *Visit {
	return &Visit{reachable: r, protocol: newProtocol(r.Model, paxos.Constructors{}), run: r.compare.Follow(),
		nodes: make([]visitor, r.Model.Nodes)}
}

// Step takes the run's next event, and the event's node after it. It returns the key of the run's
// state, or 0 if the event is not a step, some node has not started, or the run has left the
// model's bounds. It returns ErrUnreached for a state within the bounds that the explorer never
// reached.
func (v *Visit) Step(e *trace.Event, n *paxos.Node) (state uint64, err error) {
	v.left = v.left || v.exceedsBounds(e)
	if v.left || !e.IsStep() {
		return 0, nil
	}
	err = v.applyEvent(e, n)
	if err == nil && !v.left && !slices.ContainsFunc(v.nodes, func(x visitor) bool { return !x.started }) {
		state, err = v.run.State(v.crashes)
	}
	if err != nil {
		err = fmt.Errorf("%w: model %s, event %d, %s at %v: %w", ErrUnreached, v.reachable.Model.Name,
			e.Seq, e.Action, e.Node, err)
	}
	return state, err
}

// exceedsBounds reports whether the event itself is beyond the model's bounds.
func (v *Visit) exceedsBounds(e *trace.Event) bool {
	m := &v.reachable.Model
	switch {
	case e.Action == trace.Cancel || e.Action == trace.Wipe:
		return true
	case e.Durable != nil && v.nodes[e.Node-1].started:
		v.crashes++
		return v.crashes > m.MaxCrashes
	case e.Read != 0:
		return !slices.Contains(m.Reads, e.Read) || !slices.Contains(m.Callers, e.Node)
	case e.Command != nil:
		return !slices.Contains(m.Commands, Command{e.Command.Client, e.Command.Seq}) ||
			!slices.Contains(m.Callers, e.Node)
	}
	return false
}

// applyEvent brings the event's node to its state after the event.
func (v *Visit) applyEvent(e *trace.Event, n *paxos.Node) error {
	x := &v.nodes[e.Node-1]
	if e.Durable != nil {
		x.started, x.disk = true, *e.Durable
	}
	for _, w := range e.Writes {
		x.disk.Apply(w)
	}
	if v.left = !v.protocol.bounded(&member{node: n, disk: x.disk}); v.left {
		return nil
	}
	return v.run.Step(e, n, &x.disk)
}
