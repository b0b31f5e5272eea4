package search

import (
	"slices"
	"time"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
	"multipaxos/impl/sim/probe"
)

// This file sums up the runs of a search. A search ends at its first failure. But it may be told to
// go on past broken rules, which are properties that only today's design needs, and then lists
// those rules.

// Result is the result of a search, with its cost.
type Result struct {
	Failure  *runs.Outcome // nil if no run failed
	Schedule runs.Run      // the acts that repeat Failure, with the check of its history
	Runs     int
	Steps    int // simulated steps
	States   int // abstract states seen; 0 where the method does not look at them
	CPU      time.Duration
	Kinds    string      // counts the runs of each kind, if the method is Mixed
	Probes   probe.Tally // counts the tests of progress under faults; only the method Mixed has them

	Rules    []BrokenRule // the broken rules that did not end the search, except Options.Dropped
	Unjudged int          // the histories on which the linearizability check gave up

	Argued   int             // the runs that were checked against the argument for safety
	Argument refine.Coverage // the rules of the argument that those runs have evaluated

	last sim.Stats // statistics of the last run
}

// A BrokenRule is the first breach of a rule in a search.
type BrokenRule struct {
	runs.Breach
	Run int // the number of its run, from 1
}

// RuleNames returns the names of Rules.
func (r Result) RuleNames() (names []string) {
	for _, rule := range r.Rules {
		names = append(names, rule.Property)
	}
	return names
}

// add counts a run, and keeps it if it has a failure that the options ask for.
func (r *Result) add(outcome *runs.Outcome, o Options) {
	r.Runs++
	r.Steps += outcome.Steps
	r.Probes.Add(outcome.Probes)
	r.last = outcome.Stats
	if outcome.Unjudged {
		r.Unjudged++
	}
	if outcome.CheckArgument {
		r.Argued++
		r.Argument.Add(outcome.Argument)
	}
	for _, b := range outcome.Breaches() {
		if !slices.Contains(o.Dropped, b.Property) && !slices.Contains(r.RuleNames(), b.Property) {
			r.Rules = append(r.Rules, BrokenRule{b, r.Runs})
		}
	}
	if outcome.Failure() != "" && (o.Properties == nil || slices.ContainsFunc(o.Properties, outcome.Breaks)) {
		r.Failure = outcome
		r.Schedule = outcome.Run
		r.Schedule.SkipLinearizability = false
	}
}

// Report is a Result as 'check search --json' prints it.
type Report struct {
	Found    string  `json:"found"` // the failure, or else the first broken rule; empty if there is neither
	Runs     int     `json:"runs"`
	Steps    int     `json:"steps"`  // simulated steps
	States   int     `json:"states"` // abstract states
	Seconds  float64 `json:"cpu_seconds"`
	Acts     int     `json:"acts"` // non-zero acts of the schedule
	Schedule string  `json:"schedule,omitzero"`

	Harm     bool           `json:"harm"`              // Found is harm
	Rules    map[string]int `json:"rules,omitzero"`    // the first run that broke each rule
	Unjudged int            `json:"unjudged,omitzero"` // histories without a verdict
}

// Report returns the result in its printed form.
func (r Result) Report() Report {
	s := Report{Runs: r.Runs, Steps: r.Steps, States: r.States, Seconds: r.CPU.Seconds()}
	s.Unjudged = r.Unjudged
	if len(r.Rules) > 0 {
		first := r.Rules[0].Strict() // a run that fails by that rule
		s.Found = r.Rules[0].Error()
		s.Schedule = first.String()
		s.Acts = first.Size()
		s.Rules = map[string]int{}
	}
	for _, rule := range r.Rules {
		s.Rules[rule.Property] = rule.Run
	}
	if r.Failure != nil {
		s.Found = r.Failure.Failure()
		s.Harm = r.Failure.ShowsHarm()
		s.Schedule = r.Schedule.String()
		s.Acts = r.Schedule.Size()
	}
	return s
}
