package triage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/predicate"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace/ballots"
	"multipaxos/internal/text/abbrev"
)

// This file gives the verdicts on a change. A step that the specification forbids may be safe,
// and one that it allows may do harm if the specification has the same mistake.

const (
	guide      = "docs/verify/changing-the-protocol.md"
	rulesGuide = "docs/verify/changing-the-protocol.md#search-for-harm"
)

// designRules are the simulator's invariants, which today's protocol keeps in order to be safe.
// Another design may break one, and still do no harm. That holds for the validator's, too.
var designRules = []string{
	"PromisesNeverFall", "BallotsNeverFall", "OneValuePerBallot", "OneLeaderPerBallot", sim.ReadsSeeAll,
	"StagesAdvance", "ExecutedIsStored", "OneAlarmOfAKind", "DurableAgrees",
}

// summarize returns the end of the report on a run.
func summarize(f *savedrun.File) string {
	var harm, rules []string
	differs := false
	for _, property := range f.Broken {
		switch {
		case property == runs.Refinement && len(f.BrokenInvariants) == 0:
			differs = true
		case property == runs.Refinement:
			for _, name := range f.BrokenInvariants {
				if name == ballots.Agreement {
					harm = append(harm, name)
				} else {
					rules = append(rules, name)
				}
			}
		case slices.Contains(designRules, property):
			rules = append(rules, property)
		default:
			harm = append(harm, property)
		}
	}
	if p := f.Unshrunk; len(harm) == 0 && p != "" && p != runs.Refinement && !slices.Contains(designRules, p) {
		harm = []string{p + ", but only in the run before it was shrunk"}
	}

	v := summary{specification: "the code differs from it", harm: "none in this run"}
	if !differs {
		v.specification = "no step before the failure differs from it"
	}
	if len(rules) > 0 {
		v.invariants = "broken: " + strings.Join(slices.Compact(rules), ", ")
	}
	if len(harm) > 0 {
		v.harm = "found: " + strings.Join(slices.Compact(harm), ", ")
	}
	switch {
	case len(f.Broken) == 0:
		return ""
	case len(harm) > 0 && differs:
		v.next = "fix the code; the same change in the specification would not make it safe"
	case slices.Equal(f.Broken, []string{"NoPanic"}):
		v.next = "read the stack from its first line; the Porcupine page shows that code"
	case len(harm) > 0 && isAboutTime(f.Broken[0]):
		v.next = "read the Porcupine page; the specification leaves open when timers are set and when they act"
	case len(harm) > 0:
		v.next = "read the trace page; if the protocol is at fault, the specification may have the same mistake"
	case len(rules) > 0 && predicate.All[rules[0]] != nil:
		v.next = "read the trace page; the specification allows this run, so your predicate may demand too much"
	case len(rules) > 0:
		v.next = "today's design relies on that invariant; if yours does not, see " + rulesGuide
	default:
		v.next = "if you meant to change the protocol, make try searches for harm; see " + guide
	}
	return v.String()
}

// comparedRuns is the number of runs that Passed validates. A changed rule shows in a few.
const comparedRuns = 300

// Passed reports on a mixed search that has found no harm. It repeats the first runs with trace
// validation, to tell whether the code differs from the specification. The validator has invariants
// that the search lacks, so it may still fail.
func Passed(ctx context.Context, o search.Options, r search.Result) (report string, failed bool, err error) {
	o.ValidateSteps, o.Properties = true, []string{runs.Refinement}
	o.Runs, o.Limit, o.Progress = max(1, min(r.Runs, comparedRuns)), 0, nil
	compared, err := search.Search(ctx, o)
	if err != nil {
		return "", false, err
	}

	noHarm := fmt.Sprintf("none found in %s steps", runs.Thousands(r.Steps))
	specification := fmt.Sprintf("the code agrees with it in the first %d runs", compared.Runs)
	var code string
	if wrong := compared.Failure; wrong != nil {
		reason := abbrev.Tokens(wrong.Refinement.Error())
		if len(wrong.BrokenInvariants()) > 0 {
			return summary{
				specification: "the code agrees with it", invariants: "broken by both: " + reason, harm: noHarm,
				next: "go test -fuzz FuzzSchedule ./fuzz checks that invariant too, and shrinks what it finds; " +
					"if your design does not rely on it, see " + rulesGuide,
			}.String(), true, nil
		}
		specification = "the code differs from it: " + reason
		step := tracepage.WrongStep(wrong.Refinement)
		code = Code(&savedrun.File{Code: step.Code, Helpers: step.Helpers})
	}
	searched := "searched for:   two values in a slot, a wrong response, a lost write, a panic, a call that never ends\n" +
		"in:             " + r.Kinds + "\n"
	if r.Probes.Ended > 0 {
		searched += fmt.Sprintf("progress:       %v\n", r.Probes)
	}
	return searched + code + summary{
		specification: specification, harm: noHarm,
		next: "make proof; a search can miss harm, and only the proof can say that the code is safe",
	}.String(), false, nil
}

// A summary has the verdicts that end a report. invariants is empty unless one is broken.
type summary struct{ specification, invariants, harm, next string }

func (s summary) String() string {
	text := fmt.Sprintf("\nspecification:  %s\n", s.specification)
	if s.invariants != "" {
		text += fmt.Sprintf("invariants:     %s\n", s.invariants)
	}
	return text + fmt.Sprintf("harm:           %s\nnext:           %s\n", s.harm, s.next)
}
