package replay

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlavalue"
)

// This file turns an error trace of TLC into a behavior that can be replayed against the protocol's
// code. A flaw is a deliberate bug in the specification, kept in Flaws.tla. Its error trace shows
// that a rule is needed, and the replay shows that the code has that rule.

// findCounterexample has TLC find the error trace of a flaw in Flaws.tla. The Header describes the
// behavior for a file. bug names the mutant (a planted bug) of fuzz/zoo that removes the same rule
// from the code. The unmodified code must diverge at the step that the rule forbids, or must make
// progress in the state in which the flawed model is stuck.
func findCounterexample(ctx context.Context, specDir string, e tlc.Entry, bug string) (Header, *Behaviour, error) {
	cfg := filepath.Join(specDir, e.Cfg)
	_, m, err := readModel(specDir, e)
	if err != nil {
		return Header{}, nil, err
	}
	result, err := tlc.Run(ctx, tlc.Model{Module: filepath.Join(specDir, e.Module), Config: cfg,
		Workers: 1, HeapMB: max(e.HeapMB, 1024), Deadlock: e.Deadlock, Short: true})
	if err != nil {
		return Header{}, nil, err
	}
	if result.Property != e.Property {
		return Header{}, nil, fmt.Errorf("%s: TLC did not find the violation of %s; its verdict is: %s %s",
			cfg, e.Property, result.Verdict, result.Property)
	}
	b, err := fromTrace(result.Trace, &m)
	if err != nil {
		return Header{}, nil, fmt.Errorf("%s: %w", cfg, err)
	}
	b.Name = "model " + e.Name
	h := Header{Model: m, Property: e.Property, Plant: bug, Steps: len(b.Steps)}
	violated, err := b.findViolation(&m, h.Property)
	var mismatch *Mismatch
	switch {
	case errors.As(err, &mismatch):
		h.Refuses = mismatch.Step // the code has the rule, and so rejects this step
	case err != nil:
		return h, b, err
	case violated != "":
		return h, b, fmt.Errorf("%s: the unmodified code reproduces the flaw, and violates %s: %s",
			cfg, h.Property, violated)
	}
	return h, b, nil
}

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
