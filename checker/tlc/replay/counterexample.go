package replay

import (
	"fmt"
	"strconv"
	"strings"

	"multipaxos/checker/tlc/tlavalue"
)

// This file turns an error trace of TLC into a behavior that can be replayed against the protocol's
// code. A flaw is a deliberate bug in the specification, kept in Flaws.tla. Its error trace shows
// that a rule is needed, and the replay shows that the code has that rule.

// fromTrace converts an error trace.
func fromTrace(trace []tlavalue.State, m *Model) (*Behaviour, error) {
	b := &Behaviour{}
	for i, s := range trace {
		state, err := parseState(s.Vars, len(m.Nodes))
		if err != nil {
			return nil, fmt.Errorf("state %d: %w", s.Number, err)
		}
		if i == 0 {
			b.First = state
			continue
		}
		e, err := eventAt(s)
		if err != nil {
			return nil, fmt.Errorf("state %d: %w", s.Number, err)
		}
		b.Steps = append(b.Steps, Step{e, state})
	}
	return b, nil
}

// eventAt returns the event that leads to a state. If the model has a variable named step, that
// describes the event in more detail than TLC's action name.
func eventAt(s tlavalue.State) (Event, error) {
	for _, v := range s.Vars {
		if v.Name == "step" {
			return parseStep(v.Value)
		}
	}
	return Event{Action: s.Action}, nil
}

// parseStep parses the variable step: "[action |-> "Receive", node |-> 1, message |-> ...]".
func parseStep(text string) (Event, error) {
	v, err := tlavalue.Parse(text)
	if err != nil {
		return Event{}, err
	}
	var e Event
	for i, key := range v.Keys {
		item := v.Items[i]
		switch key.Atom {
		case "action":
			e.Action += strings.Trim(item.Atom, `"`)
		case "node":
			e.Node, err = strconv.ParseUint(item.Atom, 10, 8)
		case "message":
			e.Message = item.Canonical()
		default:
			err = fmt.Errorf("step: unknown field %s", key)
		}
		if err != nil {
			return e, err
		}
	}
	// The action's full name includes the message's type, as in ReceiveAccept.
	if e.Action == receive {
		kind := atomOf(mustParse(e.Message), "type")
		e.Action += strings.Trim(kind, `"`)
	}
	return e, nil
}

// mustParse parses the output of tlavalue.Value.Canonical.
func mustParse(text string) tlavalue.Value {
	v, err := tlavalue.Parse(text)
	if err != nil {
		panic(fmt.Sprintf("replay: cannot parse canonical value %q: %v", text, err))
	}
	return v
}
