package tracetlc

// This file has TLC's verdict on a trace, and its text. A step of the specification must satisfy a
// list of conditions, such as that the Acceptor's state and the sent messages equal the recorded
// ones. A verdict names the first condition that fails, and calls it the conjunct.

import (
	"fmt"
	"strings"

	"multipaxos/checker/refine"
	"multipaxos/checker/tlc/property"
)

// Verdict is TLC's verdict on a trace. Without a Conjunct every event is a step of the
// specification.
type Verdict struct {
	Name     string // the name of the trace
	Events   int    // the number of events that TLC accepted
	Seq      uint64 // the first event that is not a step
	Conjunct string // a conjunct from the package comment, or the name of an invariant
	Field    string // the part of the conjunct that differs, such as a field of a role
	Expected string // the specification's value, in TLA+
	Found    string // the trace's value, in TLA+
	Alone    bool   // set by Compare if package refine does not know the state machine
	Action   string // the action of the event Seq

	Added *property.Results // the results of the properties that a user has added, in TLA+ or Go

	// Overrides has the lines of TLC's configuration that select the rules of the trace's version.
	// Only the evaluator of added properties needs them, so it is empty without such properties.
	Overrides string
}

// Passed reports whether TLC accepted every event, and no added property is violated.
func (v Verdict) Passed() bool { return v.Conjunct == "" && !v.Added.Violated() }

func (v Verdict) String() string {
	text := v.describeEvents()
	for _, r := range v.Added.All() {
		text += "\n" + r.Text(v.Name)
	}
	return text
}

func (v Verdict) describeEvents() string {
	who := "TLC"
	if v.Alone {
		who = "TLC only (the Go validator does not know the state machine)"
	}
	if v.Conjunct == "" {
		return fmt.Sprintf("%s: %s: each of %d events is a step of the specification", v.Name, who, v.Events)
	}
	if v.isInvariant() && strings.Trim(v.Expected+v.Found, `"`) == "" {
		return fmt.Sprintf("%s:%d: %s: event %d: %s is violated%s",
			v.Name, v.Seq+1, who, v.Seq, v.Conjunct, describeAction(v.Action))
	}
	if v.Field == differenceField {
		return fmt.Sprintf("%s:%d: %s: event %d: %s\n  only in the specification  %s\n  only in the trace          %s%s",
			v.Name, v.Seq+1, who, v.Seq, v.Conjunct, v.Expected, v.Found, describeAction(v.Action))
	}
	return fmt.Sprintf("%s:%d: %s: event %d: %s %s\n  want  %s\n  found %s%s",
		v.Name, v.Seq+1, who, v.Seq, v.Conjunct, v.Field, v.Expected, v.Found, describeAction(v.Action))
}

// describeAction returns lines that name an action and its Go handlers.
func describeAction(action string) string {
	if action == "" {
		return ""
	}
	return strings.Join(append([]string{"\n  in    the action " + action}, refine.Methods(action)...), "\n  Go    ")
}

// merge merges TLC's verdict on a segment, which is a part of the trace, into v. The earliest wrong
// event wins.
func (v *Verdict) merge(found Verdict) {
	v.Events += found.Events
	if !found.Passed() && (v.Passed() || found.Seq < v.Seq) {
		name, events := v.Name, v.Events
		*v = found
		v.Name, v.Events = name, events
	}
}

// isInvariant reports whether v names an invariant, and not a part of a step. Only the names of
// invariants begin with a capital letter.
func (v *Verdict) isInvariant() bool {
	return v.Conjunct != "" && v.Conjunct[0] >= 'A' && v.Conjunct[0] <= 'Z'
}

// stepField is the Field of a violated step invariant.
const stepField = "step"

// differenceField is the Field of a verdict on two sets, such as the messages of a step. Expected
// and Found then have only the elements that the other set lacks.
const differenceField = "difference"
