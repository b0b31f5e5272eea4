package session

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/play"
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

// The rules that this package checks or explains. Package play checks the others in demands.
const (
	agreement       = "Agreement"
	linearizability = "Linearizability"
	progress        = "Progress"
	sameResponse    = "SameResponse"
)

var demands = map[string]string{
	agreement:           "A slot never decides two different values.",
	linearizability:     "One order of all calls explains every response, and respects real time.",
	progress:            "Once the faults end, every waiting client gets a response.",
	sameResponse:        "A retry gets the same response as the first attempt.",
	"FreshReads":        "A read sees every command that was executed before it began.",
	"NoPanic":           "No step panics.",
	"PromisesNeverFall": "A node never goes back on a promise.",
	"SameState":         "Nodes that have executed the same slots have the same state.",
	"Termination":       "Every step ends.",
}

func explainVerdict(v *refine.Verdict) string {
	field := v.Field
	if v.Conjunct == refine.Disk {
		field += " on disk"
	}
	return fmt.Sprintf("The code departs from the action %s. For %s, the specification has %s, but the code has %s.",
		v.Action, field, v.Expected, v.Found)
}

// findings lists the broken rules.
func (r *run) findings() (list []Finding) {
	for _, v := range r.violations {
		f := Finding{Rule: v.rule, Text: sentence(v.text), Position: v.move}
		switch v.rule {
		case agreement:
			r.explainConflict(&f)
		case "NoPanic":
			f.Loss = "The node is down, so its clients get no response."
		}
		list = append(list, f)
	}
	if c := r.history.unexplained; c != nil {
		f := Finding{Rule: linearizability, Position: r.history.failedAt,
			Text: "Porcupine finds no order of the calls that explains the responses.",
			Loss: fmt.Sprintf("%s got %s for %s", c.caller(), quote(c.output), quote(c.input))}
		if last := r.history.lastResponseBefore(c); last != nil {
			f.Loss += fmt.Sprintf(", after %s got %s for %s", last.caller(), quote(last.output), quote(last.input))
		}
		f.Loss = sentence(f.Loss)
		list = append(list, f)
	}
	return list
}

// explainConflict describes the first slot with two values, and whose command it loses.
func (r *run) explainConflict(f *Finding) {
	for _, slot := range slices.Sorted(maps.Keys(r.chosen)) {
		if len(r.chosen[slot]) < 2 {
			continue
		}
		first, second := r.chosen[slot][0], r.chosen[slot][1]
		f.Text = fmt.Sprintf("Slot %d was decided as %s, and then as %s.", slot, value(first), value(second))
		f.Loss = "Nodes can now execute different commands in this slot, and give conflicting responses."

		c := r.history.byRequest[trace.Request{Client: first.ClientID, Seq: first.Seq}]
		if c != nil && !c.isRead() && c.ended != 0 {
			f.Loss = sentence(fmt.Sprintf("%s was told that %s succeeded, with %s. On a node that executes %s instead, "+
				"that never happened", c.caller(), value(first), quote(c.output), value(second)))
		}
		return
	}
}

func sentence(text string) string { return strings.ToUpper(text[:1]) + text[1:] + "." }

// specCheck returns the validator's verdict.
func (r *run) specCheck() Check {
	return cmp.Or(r.validation, Check{State: Passed, Text: "Every step so far is a step of the TLA+ specification."})
}

// safetyCheck returns the verdict of package play's own checks.
func (r *run) safetyCheck() Check {
	if len(r.violations) == 0 {
		return Check{State: Passed, Text: "No slot is decided twice, and no node has broken a promise."}
	}
	v := r.violations[0]
	return Check{State: Failed, Text: "Broken: " + demands[v.rule], Position: v.move}
}

// historyCheck returns Porcupine's verdict.
func (r *run) historyCheck() Check {
	switch h := &r.history; {
	case h.unexplained != nil:
		return Check{State: Failed, Text: "No order of the calls explains the responses.", Position: h.failedAt}
	case h.ambiguous:
		return Check{State: Unknown, Text: "A client has used one sequence number for two different commands."}
	case len(h.undecided) > 0:
		return Check{State: Unknown, Text: "Too many calls are open at once to search all their orders."}
	}
	return Check{State: Passed, Text: "So far, a single machine could have given the same responses."}
}

// recoveryRounds is how often each timer may fire before a client counts as stuck. An election
// takes about five rounds.
const recoveryRounds = 40

// checkProgress ends all faults in a copy of the run, and reports a client that stays without a
// response.
func (r *run) checkProgress() (f Finding, stuck bool) {
	if _, q := waitingClient(&r.world); q == nil {
		return Finding{}, false
	}

	var w play.World
	try := func(format string, args ...any) {
		_ = w.Command("quietly " + fmt.Sprintf(format, args...)) // only the outcome matters
	}
	for _, move := range r.moves {
		try("%s", move)
	}
	for _, link := range r.cuts {
		try("heal %s %s", link[0], link[1])
	}
	for _, m := range w.Members {
		try("start %v", m.Address)
	}

	for round := 0; ; round++ {
		try("settle")
		node, q := waitingClient(&w)
		if q == nil {
			return Finding{}, false
		}
		if round == recoveryRounds {
			return Finding{Rule: progress, Position: len(r.moves),
				Text: fmt.Sprintf("From here, the cluster does not recover, even if all nodes are up, "+
					"no message is lost, and every timer fires %d times.", recoveryRounds),
				Loss: fmt.Sprintf("Client c%d still waits at %v for a response to %s.",
					q.ClientID, node, quote(q.Input)),
			}, true
		}
		for _, m := range w.Members {
			for _, t := range slices.Clone(m.Alarms) {
				if slices.Contains(m.Alarms, t) {
					try("fire %s", w.SelectTimer(m, t))
					try("settle")
				}
			}
		}
	}
}

// waitingClient returns a command that a running node has not responded to, or nil.
func waitingClient(w *play.World) (paxos.Address, *paxos.Requester) {
	for _, m := range w.Members {
		if m.Node == nil {
			continue
		}
		for _, role := range m.Node.Roles() {
			if q, ok := role.(*paxos.Requester); ok {
				return m.Address, q
			}
		}
	}
	return 0, nil
}
