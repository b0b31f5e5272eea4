package replay

import (
	"fmt"
	"slices"
	"strings"
)

// This file replays one behavior of TLC against the protocol's code. TLC may name only the action
// of a step, and not its node or message. So the player tries each event that fits, and looks for
// one with which the code reaches the same state as TLC. If there is none, it reports the closest.
// A world is a state of the whole cluster, and an outcome is the world after an event; see
// world.go. An event is an action with its node and other parameters.

// Step is a step of a behavior, as TLC reports it.
type Step struct {
	Event Event // at least its action is set
	State State // the state after the step
}

// Behaviour is a behavior of a model: its first state and the steps after it.
type Behaviour struct {
	Name  string
	First State
	Steps []Step
}

// Mismatch is a step of the specification that the code does not take in the same way.
type Mismatch struct {
	Behaviour   string
	Step        int // counted from 1
	Action      string
	Methods     []string     // the action's Go methods, with file and line
	Event       Event        // the candidate that comes closest
	Candidates  int          // the number of events tried
	Refusal     string       // why the code cannot take the step at all
	Differences []Difference // how the two states after the step differ
	Ladder      []Event      // the preceding steps
}

func (m *Mismatch) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: step %d: %s: code and spec differ", m.Behaviour, m.Step, m.Action)
	for _, method := range m.Methods {
		fmt.Fprintf(&b, "\n  Go     %s", method)
	}
	if m.Refusal != "" {
		fmt.Fprintf(&b, "\n  code   %s", m.Refusal)
	}
	for _, d := range m.Differences {
		fmt.Fprintf(&b, "\n  differs %s", d)
	}
	if m.isOtherRestart() {
		fmt.Fprintf(&b, "\n  the spec also lets a restarted leader follow itself; to leave that out, add %s",
			alwaysResigns)
	}
	fmt.Fprintf(&b, "\n  this is the closest of %d candidate events; steps so far:", m.Candidates)
	for i, e := range append(slices.Clip(m.Ladder), m.Event) {
		fmt.Fprintf(&b, "\n%6d  %v", i+1, e)
	}
	return b.String()
}

// isOtherRestart reports whether the step is a restart after which a leader follows itself. The
// specification allows that unless a model sets ResignChoices (see alwaysResigns), but the code
// never does it.
func (m *Mismatch) isOtherRestart() bool {
	if !strings.HasSuffix(m.Action, "Restart") || len(m.Differences) != 1 {
		return false
	}
	d := m.Differences[0]
	return d.Field == fmt.Sprintf("replica[%d].leader", d.Node) &&
		strings.TrimPrefix(d.Expected, "N") == fmt.Sprint(d.Node)
}

// A player replays a behavior, and records the events so far.
type player struct {
	*cluster        // the model's constants and the protocol's code
	world    *world // the code's current state
	name     string
	events   []Event
}

// newPlayer starts a cluster in the first state of a behavior.
func newPlayer(m *Model, name string, first *State) (*player, error) {
	c := newCluster(m)
	want, err := c.parseState(first)
	if err != nil {
		return nil, fmt.Errorf("%s: first state: %w", name, err)
	}
	w, err := newWorld(c, want)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if !w.equal(want) {
		return nil, &Mismatch{Behaviour: name, Action: "Init", Event: Event{Action: "Init"},
			Methods: methodsOf("Init"), Differences: c.differences(want, w)}
	}
	return &player{c, w, name, nil}, nil
}

// play takes a step, and returns its event with all parameters. The error is a *Mismatch, unless
// the expected state cannot be parsed.
func (p *player) play(want Event, after *State) (Event, error) {
	state, err := p.parseState(after)
	if err != nil {
		return want, fmt.Errorf("%s: step %d: %w", p.name, len(p.events)+1, err)
	}
	outcomes := p.world.outcomes(p.cluster, want)
	for _, o := range outcomes {
		if o.leadsTo(p.cluster, state) {
			p.world, p.events = o.world, append(p.events, o.event)
			return o.event, nil
		}
	}
	return Event{}, p.mismatch(want, outcomes, state)
}

// leadsTo reports whether the outcome equals a state of the specification, after the model's
// reduction has discarded messages.
func (o *outcome) leadsTo(c *cluster, state *world) bool {
	if o.err != nil || !sameItems(o.world.nodes, state.nodes) {
		return false
	}
	o.world.discardMessages(c, o.event)
	return o.world.equal(state)
}

// mismatch describes the outcome that comes closest to the state after the step.
func (p *player) mismatch(want Event, outcomes []outcome, state *world) *Mismatch {
	best := &Mismatch{Behaviour: p.name, Step: len(p.events) + 1, Action: want.Action, Methods: methodsOf(want.Action),
		Event: want, Candidates: len(outcomes), Ladder: p.events,
		Refusal: "the action is not enabled: no such message, role, timer or method"}
	for i, o := range outcomes {
		m := *best
		m.Event, m.Refusal, m.Differences = o.event, "", nil
		if o.err != nil {
			m.Refusal = o.err.Error()
		} else {
			o.world.discardMessages(p.cluster, o.event)
			m.Differences = p.differences(state, o.world)
		}
		isCloser := o.err == nil && (best.Refusal != "" || len(m.Differences) < len(best.Differences))
		if i == 0 || isCloser {
			best = &m
		}
	}
	return best
}

// Events returns the events of a behavior. TLC may name only their actions, so the code supplies
// the parameters, up to the first step that it does not take.
func (b *Behaviour) Events(m *Model) (events []Event) {
	p, err := newPlayer(m, b.Name, &b.First)
	for i := range b.Steps {
		step := &b.Steps[i]
		e := step.Event
		if err == nil {
			if e, err = p.play(e, &step.State); err != nil {
				e = step.Event
			}
		}
		events = append(events, e)
	}
	return events
}
