package property

import (
	"fmt"
	"slices"
	"strings"
)

// This file holds what TLC has found for each of a user's TLA+ properties on a trace, and words it
// for the command's output.

// A Result is the verdict on one property in one trace.
type Result struct {
	Name   string
	Events int    // the number of events at which the property was evaluated
	Gap    string // why the property was not evaluated at the other events, or ""
	Error  string // why TLC could not evaluate the property, with the place, or ""

	Definition string // see [Property.Text]
	Skipped    int    // the number of events that were left out because the property is slow

	Violated bool
	Seq      uint64   // the first event that violates the property
	Action   string   // the action of that event
	Values   []string // the values involved, as lines
}

// Text describes the result for the trace with the given name.
func (r Result) Text(trace string) string {
	switch {
	case r.Violated:
		return strings.Join(append([]string{
			fmt.Sprintf("%s:%d: event %d, %s: VIOLATES %s", trace, r.Seq+1, r.Seq, r.Action, r.Name)}, r.Values...),
			"\n  ")
	case r.Error != "":
		return fmt.Sprintf("not evaluated: %s, because of an error at %s", r.Name, r.Error)
	case r.Gap != "":
		return fmt.Sprintf("%s: not evaluated: %s after event %d, because %s", trace, r.Name, r.Events, r.Gap)
	case r.Skipped > 0:
		return fmt.Sprintf("%s: %s holds at %d of %d events, including the last; "+
			"not evaluated at the others, because it is too slow", trace, r.Name, r.Events, r.Events+r.Skipped)
	}
	return fmt.Sprintf("%s: %s holds at each of %d events", trace, r.Name, r.Events)
}

// Results holds the verdicts on all properties in one trace. A nil pointer holds none.
type Results []Result

// All returns the results.
func (all *Results) All() Results {
	if all == nil {
		return nil
	}
	return *all
}

// Violated reports whether the trace violates some property.
func (all *Results) Violated() bool {
	return slices.ContainsFunc(all.All(), func(r Result) bool { return r.Violated })
}

// History returns the variables and fields that p reads and that describe the whole past of a run,
// such as msgs, the set of all messages ever sent. A part of a trace cannot decide such a property,
// unless the part begins with the first event.
func (p Property) History() []string { return p.Mentions("msgs", "answers", "crashes", ".machine") }

// Without returns a copy of s that lacks the named property.
func (s Set) Without(name string) *Set {
	s.Properties = slices.DeleteFunc(slices.Clone(s.Properties), func(p Property) bool { return p.Name == name })
	return &s
}
