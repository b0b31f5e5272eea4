package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/space"
	"multipaxos/internal/text/seqdiagram"
)

// Explore merges nodes whose visible fields are equal. That is unsound if a node has hidden state:
// an ignored field that matters, a global or captured variable, randomness. This file has two
// heuristics that look for it. The search repeats steps after a second list of inputs (recheck),
// and a complete search is followed by random runs that merge nothing (crossCheck).

// alwaysRecheck is the number of steps that are all rechecked. After that, one in four is.
const alwaysRecheck = 500

// recheck repeats a step after other inputs that lead to the same state, unless inputs is nil.
func (p *protocol) recheck(t *transition, inputs *inputLog) error {
	if inputs == nil {
		return nil
	}
	if p.rechecks++; p.rechecks > alwaysRecheck && p.rechecks%4 != 0 {
		return nil
	}
	again, _ := p.execute(t.stepKey, nil, inputs)
	return p.compare(t, again)
}

// compare returns a model error if two executions of one step differ.
func (p *protocol) compare(a, b *transition) error {
	var difference string
	switch {
	case isModelError(a.err) || isModelError(b.err):
		return cmp.Or(p.failure, errors.Join(a.err, b.err))
	case a.err != nil || b.err != nil:
		difference = fmt.Sprintf("it fails only once (%s)", firstLine(cmp.Or(a.err, b.err).Error()))
	case a.accepted != b.accepted:
		difference = "it refuses the input only once"
	case !a.accepted:
		return nil
	case !slices.Equal(a.answers, b.answers):
		difference = fmt.Sprintf("it answers once %v and once %v", a.answers, b.answers)
	case !p.sameMessages(a.sent, b.sent):
		difference = fmt.Sprintf("it sends once %q and once %q", describeMessages(a.sent), describeMessages(b.sent))
	case !a.to.status.equal(&b.to.status):
		difference = fmt.Sprintf("its status is once [%v] and once [%v]", a.to.status, b.to.status)
	case b.to.key != "" && a.to.key != b.to.key:
		difference = "it ends in two different states"
	default:
		return nil
	}
	in := fmt.Sprintf("a message from N%d", a.in.from)
	if a.in.order != "" {
		in = fmt.Sprintf("the order %q", a.in.order)
	}
	return p.hiddenState(a.from.id, fmt.Sprintf("given %s twice in the same state, %s", in, difference),
		a.inputs, b.inputs, &a.in)
}

// sameMessages reports whether two steps send the same messages, as far as the network can tell.
func (p *plan) sameMessages(a, b []message) bool {
	same := func(m, n message) bool { return m.to == n.to && m.body == n.body }
	if slices.EqualFunc(a, b, same) {
		return true
	}
	order := func(m, n message) int {
		if p.ordered() {
			return cmp.Compare(m.to, n.to)
		}
		return cmp.Or(cmp.Compare(m.to, n.to), cmp.Compare(m.body, n.body))
	}
	return slices.EqualFunc(slices.SortedStableFunc(slices.Values(a), order),
		slices.SortedStableFunc(slices.Values(b), order), same)
}

func describeMessages(sent []message) (list []string) {
	for _, m := range sent {
		list = append(list, fmt.Sprintf("to N%d: %s", m.to, seqdiagram.Truncate(m.text, maxNote)))
	}
	return list
}

// hiddenState returns the error for a node that two input logs should have left in the same state.
// It names the fields that differ, before and after the input, which may be nil.
func (p *protocol) hiddenState(id int, symptom string, a, b *inputLog, in *input) error {
	hint := "look for random numbers, clocks, map iteration order, global or captured variables, " +
		"and refused inputs that change the node"
	_ = protect(func() error { // If this fails too, the general hint must do.
		m, n := p.rebuild(id, a), p.rebuild(id, b)
		if r, ok := unwrap(m).(*remote); ok {
			hint = r.advice()
			return nil
		}
		_, ignored := p.digest.differences(unwrap(m), unwrap(n))
		if in != nil {
			in.apply(m, &Out{replaying: true})
			in.apply(n, &Out{replaying: true})
		}
		compared, _ := p.digest.differences(unwrap(m), unwrap(n))
		switch {
		case len(ignored) > 0 && len(compared) > 0:
			hint = fmt.Sprintf(
				"the ignored field %s differs before, and %s afterwards: remove the former from Ignore, "+
					"or add the latter if no step depends on it",
				strings.Join(ignored, ", "), strings.Join(compared, ", "))
		case len(ignored) > 0:
			hint = fmt.Sprintf(
				"the ignored field %s differs: remove it from Ignore if a step depends on it, or else %s",
				strings.Join(ignored, ", "), hint)
		case len(compared) > 0:
			hint = fmt.Sprintf("the field %s ends up different: add it to Ignore if no step depends on it, or else %s",
				strings.Join(compared, ", "), hint)
		}
		return nil
	})
	err := fmt.Errorf("node N%d is nondeterministic or has hidden state: %s; %s", id, symptom, hint)
	return &space.ModelError{Err: err}
}

// A shadow follows an execution through the states of the exhaustive search.
type shadow struct {
	*protocol
	states []*state
}

func (p *protocol) newShadow() *shadow { return &shadow{p, slices.Clone(p.initial)} }

// follow compares the last step of x with the step that the search took in its place. Hashing the
// node after every step would be slow, so it compares only the effects.
func (s *shadow) follow(x *execution, t turn, accepted bool) error {
	want := s.next(stepKey{s.states[t.node-1], t.input, t.action})
	got := &transition{stepKey: want.stepKey, inputs: x.inputs[t.node-1], accepted: accepted,
		sent: x.out.sent, answers: x.out.answers, to: &state{status: x.statuses[t.node-1]}}
	if accepted {
		got.inputs = got.inputs.previous
	}
	if err := s.compare(want, got); err != nil {
		return err
	}
	if accepted {
		s.states[t.node-1] = want.to
	}
	return nil
}

// finish compares the fields of each node at the end of x with the state that the search has.
func (s *shadow) finish(x *execution) error {
	return protect(func() error {
		for i, want := range s.states {
			// The live node may have counted refused inputs, which the search rolls back.
			if s.describe(i+1, s.rebuild(i+1, x.inputs[i]), want.done).key != want.key {
				return s.hiddenState(i+1, "a run ends in another state than the search predicts", want.inputs,
					x.inputs[i], nil)
			}
		}
		return nil
	})
}

// crossCheckSteps returns the number of steps to spend after a search with this many states.
func crossCheckSteps(states int) int { return min(max(2000, states/100), 200_000) }

// crossCheck runs live nodes at random for about the given number of steps, and compares each step
// with the search. It returns the number of runs.
func (p *protocol) crossCheck(ctx context.Context, steps int) (runs int, err error) {
	const shortest = 40 // Short runs vary more, and long ones reach larger hidden counters.
	previous := new(execution)
	for ; steps > 0 && ctx.Err() == nil; runs++ {
		x, err := p.start()
		if err != nil {
			return runs, previous.withEvidence(err)
		}
		x.shadow = p.newShadow()
		length := min(steps, shortest<<(runs%4))
		steps -= length
		if x = x.runRandomly(ctx, uint64(runs), length); x.err == nil {
			x.err = x.shadow.finish(x)
		}
		if x.err != nil && !isModelError(x.err) {
			x.err = fmt.Errorf("a node or property is nondeterministic or has hidden state: "+
				"the search was complete, but a random run fails with: %w", x.err)
		}
		if x.err != nil {
			return runs, x.withEvidence(x.err)
		}
		previous = x
	}
	return runs, nil
}
