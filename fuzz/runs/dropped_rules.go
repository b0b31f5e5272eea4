package runs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/predicate"
	"multipaxos/impl/sim"
)

// A rule is a property that today's design keeps in order to prevent harm, such as that promises
// never fall. Someone who changes the protocol may break a rule on purpose. A run can therefore
// drop rules: it goes on past them, to see whether harm follows. Checks.Dropped names such rules,
// and Checks.HarmOnly drops them all.

// ValidateDropped returns an error unless each name is that of a rule.
func ValidateDropped(names []string) error {
	for _, name := range names {
		if IsRule(name) {
			continue
		}
		if _, known := properties[name]; known {
			return fmt.Errorf("cannot drop %s: its failure is harm in any design", name)
		}
		all := slices.AppendSeq(slices.Collect(maps.Keys(properties)), maps.Keys(predicate.All))
		rules := slices.DeleteFunc(all, IsHarm)
		slices.Sort(rules)
		return fmt.Errorf("unknown rule %.40q; use one of %s", name, strings.Join(rules, ", "))
	}
	return nil
}

// A Breach is a broken rule that a run has dropped.
type Breach struct {
	sim.Violation
	Run Run // breaks the rule, perhaps in a final test of progress (Driver.Probe)
}

// Strict returns the run of the breach without HarmOnly, so that it fails by the rule. A rule that
// the run names in Dropped stays dropped.
func (b Breach) Strict() Run {
	run := b.Run
	run.HarmOnly = false
	run.SkipLinearizability = false
	return run
}

// Breaches returns the first breach of each dropped rule, in the run and then in its probes.
func (o *Outcome) Breaches() (list []Breach) {
	for _, v := range o.Rules {
		list = append(list, Breach{v, o.Run})
	}
	for _, b := range o.probeBreaches {
		if !hasBreach(list, b.Property) {
			list = append(list, b)
		}
	}
	return list
}

// hasBreach reports whether a list has a breach of the rule.
func hasBreach(list []Breach, rule string) bool {
	return slices.ContainsFunc(list, func(b Breach) bool { return b.Property == rule })
}
