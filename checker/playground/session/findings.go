package session

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/refine"
	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/scenario"
	"multipaxos/impl/trace"
)

// A State is the verdict of a checker.
type State string

// The verdicts.
const (
	Passed  State = "passed"
	Failed  State = "failed"
	Unknown State = "unknown"
)

// A Check is what one checker says about the run so far.
type Check struct {
	State    State  `json:"state"`
	Text     string `json:"text"`
	Position int    `json:"position"` // the move at which it failed
}

// A Finding is a broken rule.
type Finding struct {
	Rule     string `json:"rule"`
	Demands  string `json:"demands"` // what the rule says
	Text     string `json:"text"`    // what happened
	Loss     string `json:"loss"`    // what that means for a client, if anything
	Position int    `json:"position"`
}

// Package scenario checks all rules. These get a longer explanation here.
const (
	agreement       = "Agreement"
	linearizability = "Linearizability"
	progress        = "Progress"
)

var demands = map[string]string{
	agreement:           "At most one command is chosen for a slot.",
	linearizability:     "One order of all calls explains every response, and respects real time.",
	progress:            "Once the faults end, every waiting client gets a response.",
	"SameResponse":      "A retry gets the same response as the first attempt.",
	"ReadsSeeAll":       "A read sees every command that was executed before it began.",
	"NoPanic":           "No step panics.",
	"PromisesNeverFall": "A node never goes back on a promise.",
	"SameState":         "Nodes that have executed the same slots have the same state.",
	"VotesSurvive":      "A node that restarts still has its votes.",
	"Termination":       "Every step ends.",
}

func explainVerdict(v *refine.Verdict) string {
	if v.IsPredicate {
		return fmt.Sprintf("The step violates the predicate %s: %s.", v.Conjunct, v.Found)
	}
	if v.IsInvariant {
		return fmt.Sprintf("The step violates the invariant %s. %s", v.Conjunct,
			narrate.Violation(v.Field, v.Expected, v.Found))
	}
	return fmt.Sprintf("The code departs from the action %s. %s", v.Action,
		narrate.Difference(v.Path(), v.Expected, v.Found))
}

// findings lists the broken rules.
func (r *run) findings() (list []Finding) {
	for _, v := range r.violations {
		f := Finding{Rule: v.rule, Text: sentence(narrate.Plain(v.text)), Position: v.move}
		switch v.rule {
		case agreement:
			r.explainConflict(&f)
		case linearizability:
			r.explainResponse(&f)
		case "SameState":
			if r.machine != "registers" { // the nodes show what matters of the long snapshots
				summary, _, _ := strings.Cut(v.text, ":")
				f.Text = sentence(summary)
			}
		case "NoPanic":
			f.Loss = "The node is down, so its clients get no response."
		}
		list = append(list, f)
	}
	return list
}

// explainResponse describes the response that no order explains, beside the one before it.
func (r *run) explainResponse(f *Finding) {
	calls, _ := r.world.Calls()
	wrong := calls[slices.IndexFunc(calls, func(c *scenario.Call) bool { return c.Unexplained })]
	describe := func(c *scenario.Call) string {
		return fmt.Sprintf("%s got %s for %s", c.Caller(), narrate.Quote(c.Output), narrate.Quote(c.Input))
	}

	earlier, latest := "", 0
	for _, c := range calls {
		if at := r.answeredAt[c.Request]; c.Answered && latest < at && at < f.Position {
			earlier, latest = ", after "+describe(c), at
		}
	}
	f.Text, f.Loss = "No single machine could have given these responses.", sentence(describe(wrong)+earlier)
}

// explainConflict describes the first slot with two values, and whose command it loses.
func (r *run) explainConflict(f *Finding) {
	slot := r.world.Conflict()
	values := narrate.Rivals(r.world.Decided(slot))
	if len(values) < 2 {
		return
	}
	first, second := values.Value(values[0]), values.Value(values[1])
	f.Text = fmt.Sprintf("Slot %d was decided as %s, and then as %s.", slot, first, second)
	f.Loss = "Nodes can now execute different commands in this slot, and give conflicting responses."

	calls, _ := r.world.Calls()
	for _, c := range calls {
		if c.Answered && !c.IsRead() && c.Request == (trace.Request{Client: values[0].ClientID, Seq: values[0].Seq}) {
			f.Loss = sentence(fmt.Sprintf("%s was told that %s succeeded, with %s. "+
				"On a node that executes %s instead, "+
				"that never happened", c.Caller(), first, narrate.Quote(c.Output), second))
		}
	}
}

func sentence(text string) string { return strings.ToUpper(text[:1]) + text[1:] + "." }

// specCheck returns the validator's verdict.
func (r *run) specCheck() Check {
	return cmp.Or(r.validation, Check{State: Passed, Text: "Every step so far is a step of the specification."})
}

// safetyCheck returns the verdict of the rules about the nodes.
func (r *run) safetyCheck() Check {
	var broken []string
	position := 0
	for _, v := range r.violations {
		if v.rule != linearizability && v.rule != progress {
			broken, position = append(broken, demands[v.rule]), cmp.Or(position, v.move)
		}
	}
	if len(broken) == 0 {
		return Check{State: Passed, Text: "No slot is decided twice, and no node has broken a promise."}
	}
	return Check{State: Failed, Text: "Broken: " + strings.Join(broken, " "), Position: position}
}

// historyCheck returns the verdict on the clients' calls.
func (r *run) historyCheck() Check {
	for _, v := range r.violations {
		if v.rule == linearizability {
			return Check{State: Failed, Text: "No order of the calls explains the responses.", Position: v.move}
		}
	}
	if _, unknown := r.world.Calls(); unknown != "" {
		return Check{State: Unknown, Text: sentence(unknown)}
	}
	return Check{State: Passed, Text: "So far, a single machine could have given the same responses."}
}

// checkProgress lets a copy of the run recover, and reports a client that stays without a response.
// The page shows this check only in challenges and counterexamples about progress.
func (r *run) checkProgress() (f Finding, isStuck bool) {
	var w scenario.World
	for _, move := range r.moves {
		_ = w.Command("quietly " + move) // r has recorded the violations
	}
	err := w.Command("quietly recover")
	if (scenario.Problem{Err: err}).Rule() != progress {
		return Finding{}, false
	}

	// The reader has not seen the recovery, so the finding speaks in the conditional.
	stuck := w.WaitingCall()
	loss := fmt.Sprintf("Even if all nodes were up, no further message were lost, and every timer fired %d times, "+
		"%s would get no response to %s.", scenario.RecoveryRounds, stuck.Caller(), narrate.Quote(stuck.Input))
	return Finding{Rule: progress, Position: len(r.moves), Text: "From here, the cluster would not recover.",
		Loss: loss}, true
}
