package triage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/digits"
)

// This file reports on a search of a changed protocol, as by make try, that has found no harm.
//
// "No harm" alone would say too little. So the report also says what was searched, what a command
// now costs, whether the code differs from the specification, which rules are broken, and what to
// do next. A rule is an invariant of today's design, which another design may drop.

// comparedRuns is the number of runs that WithoutHarm validates. A difference from the
// specification shows within a few.
const comparedRuns = 300

// WithoutHarm reports on a search that has found no harm. If no rule is broken, the report is
// complete, and the Failure is nil. Otherwise the Failure is the run that broke the first rule, and
// the report on that run ends with the verdicts of the search.
//
// WithoutHarm repeats the first runs with trace validation, to tell whether the code differs from
// the specification. The validator has checks that the search lacks, so it may find more.
func WithoutHarm(ctx context.Context, o search.Options, r search.Result) (report string, f *Failure, err error) {
	compared, err := compare(ctx, o, r)
	if err != nil {
		return "", nil, err
	}
	cost, calm, err := measureCost(o) // calm is a run without faults
	if err != nil {
		return "", nil, err
	}
	if calm.Failure() != "" {
		return "", &Failure{Outcome: calm, Origin: "found in a calm cluster"}, nil
	}

	closing := summary{
		specification: fmt.Sprintf("the code agrees with it in the first %d runs", compared.Runs),
		harm:          fmt.Sprintf("none found in %s steps", digits.Thousands(r.Steps)),
		next:          "make proof; a search can miss harm, and only the proof can say that the code is safe",
	}
	report = describeSearch(o, r) + labeled("a command:", []string{cost.beside(unchangedCost)})
	rules := r.RuleNames()
	// A wrong step either differs from the specification, or follows it and breaks an invariant.
	if wrong := compared.Failure; wrong != nil {
		reason := abbrev.Tokens(wrong.WrongStep().Error())
		if broken := wrong.BrokenInvariants(); len(broken) == 0 {
			closing.specification = "the code differs from it: " + reason
			if len(rules) == 0 { // otherwise the report on the first rule names the code
				step := tracepage.WrongStep(wrong.WrongStep())
				report += Code(&savedrun.File{Code: step.Code, Helpers: step.Helpers})
			}
		} else {
			closing.specification = "the code agrees with it"
			report += labeled("broken by both:", []string{reason})
			f = new(Searched(o, compared))
			rules = append(rules, broken...)
			if slices.ContainsFunc(broken, runs.IsHarm) {
				return report, f, nil
			}
		}
	}
	if len(rules) == 0 {
		if len(o.Dropped) > 0 { // the rules that the user has given up on purpose
			closing.invariants = "dropped: " + strings.Join(o.Dropped, ", ")
			closing.next = "search longer, with another SEED, because the dropped rules no longer warn you; then " +
				closing.next
		}
		if o.CheckArgument && len(r.Argument.Gaps(o.Dropped)) > 0 {
			const gaps = "; some were not evaluated, as listed above"
			closing.invariants = strings.TrimPrefix(closing.invariants+gaps, "; ")
		}
		return report + closing.String(), nil, nil
	}

	closing.invariants = "broken: " + strings.Join(rules, ", ")
	closing.next = "if that is a mistake, read the trace page; if your design gives that up on purpose: " +
		"make try DROP=" + strings.Join(slices.Concat(o.Dropped, rules), ",")
	if len(r.Rules) > 0 {
		if f, err = failureOf(o, r.Rules[0]); err != nil {
			return report + closing.String(), nil, err
		}
	}
	f.searchVerdicts = closing.String()
	return report, f, nil
}

// compare repeats the first runs of a search with trace validation, up to the first wrong step.
func compare(ctx context.Context, o search.Options, r search.Result) (search.Result, error) {
	o.ValidateSteps = true
	o.CheckArgument = false
	o.Properties = []string{runs.Refinement}
	o.Dropped = slices.Concat(o.Dropped, r.RuleNames()) // the validator has some of the simulator's rules too
	o.Runs = max(1, min(r.Runs, comparedRuns))
	o.Limit = 0
	o.Progress = nil
	return search.Search(ctx, o)
}

// describeSearch says what a search has covered, and lists each broken rule once.
func describeSearch(o search.Options, r search.Result) string {
	text := "searched for:   two values in a slot, a wrong response, a lost write, a panic, a call that never ends\n"
	if r.Kinds != "" {
		text += labeled("in:", []string{r.Kinds})
	}
	if r.Probes.Ended > 0 {
		text += labeled("progress:", []string{r.Probes.String()})
	}
	text += labeled("no verdict:", []string{fmt.Sprintf("on %s of %s histories", digits.Thousands(r.Unjudged),
		digits.Thousands(r.Runs))})
	if o.CheckArgument {
		text += labeled("argument:", []string{fmt.Sprintf("checked on the code's own steps in %s runs",
			digits.Thousands(r.Argued))})
		text += labeled("not evaluated:", r.Argument.Gaps(o.Dropped))
	}
	var rules []string
	for _, rule := range r.Rules {
		rules = append(rules, abbrev.Tokens(rule.Error()))
	}
	return text + labeled("broken:", rules)
}

// failureOf repeats the run that broke a rule, this time as a failure.
func failureOf(o search.Options, rule search.BrokenRule) (*Failure, error) {
	run := rule.Strict()
	outcome, err := run.Do(nil)
	if err != nil {
		return nil, err
	}
	if outcome.Failure() == "" {
		return nil, fmt.Errorf("run %d broke %s, but not when it was run again", rule.Run, rule.Property)
	}
	return new(Searched(o, search.Result{Schedule: run, Failure: outcome})), nil
}
