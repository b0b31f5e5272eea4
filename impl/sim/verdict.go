package sim

import (
	"cmp"
	"fmt"
	"slices"
)

// A verdict collects the properties that a run violates, and decides whether the run goes on.
// Normally the first violation halts the run. There are two exceptions. A run may drop a rule,
// which is a property that another safe design might break, and then only notes each breach of that
// rule. And with Options.Until, a run goes on after most violations, to show what clients see next.
type verdict struct {
	*timeline
	*recorder
	dropped DroppedRules
	until   func() bool // see Options.Until

	halted      bool        // a violation, the Scheduler or until has ended the run
	violation   *Violation  // the first violation; Next links those of other properties
	misreported *Violation  // Node.Durable differed from a disk; this halts nothing
	rules       []Violation // the first breach of each dropped rule
	breaches    []BrokenAt  // every breach before the faults or the schedule ended
}

// violate records a violation, and returns the first one of its property. For a rule that the run
// drops, violate returns nil.
func (v *verdict) violate(property, format string, args ...any) *Violation {
	if v.drops(property) {
		v.noteBreach(property, format, args...)
		return nil
	}
	// PartOf names the harm with which a rule shares its check. Both halt the run alike.
	check := cmp.Or(Properties[property].PartOf, property)
	cannotGoOn := check == "Liveness" || check == "Budget" || check == "Durability"
	if v.until == nil || cannotGoOn {
		v.halted = true
	}

	entry := &v.violation
	for *entry != nil && (*entry).Property != property {
		entry = &(*entry).Next
	}
	if *entry == nil {
		*entry = &Violation{Property: property, Detail: fmt.Sprintf(format, args...)}
	}
	return *entry
}

// drops reports whether the run goes on when the property fails. That is so only for a rule, and
// never for harm, which is wrong in any design.
func (v *verdict) drops(property string) bool {
	return v.dropped.Drops(property) && Properties[property].Class == Rule
}

// noteBreach records that the run has broken a rule that it drops.
func (v *verdict) noteBreach(rule, format string, args ...any) {
	if !slices.ContainsFunc(v.rules, func(earlier Violation) bool { return earlier.Property == rule }) {
		v.rules = append(v.rules, Violation{Property: rule, Detail: fmt.Sprintf(format, args...)})
	}
	if v.phase == injecting {
		v.breaches = append(v.breaches, BrokenAt{rule, v.acts})
	}
}

// locate assigns the new violations and breaches to the last event of the trace.
func (v *verdict) locate() {
	if v.tracer == nil {
		return
	}
	for x := v.violation; x != nil; x = x.Next {
		x.Event = cmp.Or(x.Event, v.lastEvent())
	}
	for i := range v.rules {
		v.rules[i].Event = cmp.Or(v.rules[i].Event, v.lastEvent())
	}
}

// interrupted halts the run if Options.Until says so, and reports whether the run has halted.
func (v *verdict) interrupted() bool {
	if !v.halted && v.until != nil {
		v.halted = v.until()
	}
	return v.halted
}
