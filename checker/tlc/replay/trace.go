package replay

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlavalue"
)

// This file converts a counterexample of any model of MultiPaxos.tla to a schedule: a stored
// behavior that can be replayed against the protocol's code. A model may do what no code does. Such
// a counterexample is refused here, because a replay would blame the code.

// FromTrace converts a counterexample of TLC to a schedule. Replaying it shows whether the code
// takes the same steps, and violates the same property if this package can check it. An error says
// why the counterexample has no counterpart in the code.
func FromTrace(specDir string, c tlc.Check) (Header, *Behaviour, error) {
	// A counterexample to liveness ends in a loop, or stays in its last state forever.
	if c.Result.BackTo > 0 || c.Result.Stutters {
		return Header{}, nil, errors.New("it is an endless run, and a schedule has an end")
	}
	// If a model has actions of its own, c.Retraced has its counterexample in those of
	// MultiPaxos.tla.
	trace, err := replayableTrace(c)
	if err != nil {
		return Header{}, nil, err
	}
	_, m, err := readModel(specDir, c.Entry)
	if err != nil {
		return Header{}, nil, err
	}
	// The retraced steps drop no message, and a model's own action may call at any node.
	if c.Retraced != nil {
		m.Reduced, m.Kept, m.Callers = false, "", m.Nodes
	}
	b, err := fromTrace(trace, &m)
	if err != nil {
		return Header{}, nil, err
	}
	b.Name = "model " + c.Entry.Name
	if err := m.startAs(&b.First); err != nil {
		return Header{}, nil, err
	}
	// The model allows more than the code does, so a mismatch is no fault of the code.
	if m.hasFreeChoices {
		_, err := b.findViolation(&m, "")
		if step, ok := errors.AsType[*Mismatch](err); ok {
			return Header{}, nil, fmt.Errorf("step %d, %s, has no counterpart in the code, "+
				"which makes only one of the choices that the model's AnyPeer and BatchSizes allow",
				step.Step, step.Action)
		}
	}

	h := Header{Model: m}
	if isCheckable(c.Result.Property) {
		h.Property = c.Result.Property
	}
	return h, b, nil
}

// replayableTrace returns the counterexample in the actions and variables of MultiPaxos.tla. It
// leaves out the variables that only the model has, such as the position in a script.
func replayableTrace(c tlc.Check) (trace []tlavalue.State, err error) {
	states := c.Result.Trace
	if c.Retraced != nil {
		states = c.Retraced
	}
	kept := slices.Concat(nodeVars[:], []string{"msgs", "answers", "crashes", "step"})
	isModelOnly := func(v tlavalue.Variable) bool { return !slices.Contains(kept, v.Name) }
	for i, s := range states {
		s.Vars = slices.DeleteFunc(slices.Clone(s.Vars), isModelOnly)
		e, err := eventAt(s)
		canReplay := err == nil && isReplayable(e.Action)
		switch {
		case i == 0 || canReplay:
			trace = append(trace, s)
		case c.Retraced != nil && e.Node == 0: // The step changes only the model's own variables.
		default:
			return nil, fmt.Errorf("step %d, %s, has no counterpart in the code, or none that a replay can take",
				i, cmp.Or(e.Action, s.Action))
		}
	}
	return trace, nil
}

// startAs sets the nodes that have yet to join a cluster in the first state, because the name of a
// model's own initial predicate does not tell them. It fails if the code cannot start in that
// state.
func (m *Model) startAs(first *State) error {
	var voters, joining []uint64
	for i, n := range m.Nodes {
		if first.Nodes[i][slices.Index(nodeVars[:], "replica")] == "None" {
			joining = append(joining, n)
		} else {
			voters = append(voters, n)
		}
	}
	isFlaw := m.Steps != nil // A model of Flaws.tla sets Joining itself.
	if !isFlaw && voters != nil && (joining != nil || m.Founder != 0) {
		m.Voters, m.Joining = voters, joining
	}

	_, err := newPlayer(m, "", first)
	if mismatch, ok := errors.AsType[*Mismatch](err); ok {
		return fmt.Errorf("the model begins in a state that has no counterpart in the code: %v",
			mismatch.Differences[0])
	}
	return err
}
