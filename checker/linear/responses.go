package linear

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/slotless"
	"multipaxos/checker/linear/internal/work"
)

// In a history without slots, only the responses and their times constrain the order. Package
// slotless checks such a history, one partition at a time. A partition has the operations on a set
// of keys that is independent of all others. This file hands the history to that package, and turns
// its outcomes into a report, which explains the first invalid response.
//
// A violation is found either by a search, or by a rule that shows a response to be impossible in
// every order, such as a read of a value that nobody wrote.

// checkResponses checks a history without slots.
func (r *Report) checkResponses(p *parsedHistory, options Options) {
	start := time.Now()
	methods, initial := p.slotlessChecker(options), p.initial()
	operations, dropped := slotless.Relevant(methods.Model, toSlotless(p.operations), options.budget)
	r.Notes = append(r.Notes, optext.LeftOut(dropped.Reads, "unanswered read", ": the result is unknown")...)
	r.Notes = append(r.Notes, optext.LeftOut(dropped.Writes, "unanswered write", ": nobody saw the value")...)
	parts := slotless.Partitions(methods.Model, operations)
	if methods.Model.HasPartitions() {
		r.Keys, r.partitions = slotless.CountKeys(methods.Model, parts), len(parts)
	}

	outcomes := methods.Check(initial, parts)
	first := firstViolation(outcomes)
	switch {
	case first != nil:
		r.Verdict = Violation
	case !slices.ContainsFunc(outcomes, func(o slotless.Outcome) bool { return o.Verdict == slotless.Unknown }):
		r.Verdict = Linearizable
	}
	judgement := r.ofWhole(r.Verdict, searchComments[r.Verdict])
	judgement.Operations = len(operations)
	if r.partitions > 1 {
		judgement.Scope, judgement.IsWhole = r.countParts(r.partitions), false
	}
	r.add(creditedChecker(outcomes, first), start, judgement)
	brute := r.bruteForce(p, options)

	switch {
	case first == nil, options.VerdictOnly: // There is nothing to explain.
	case first.Impossible != nil:
		r.explainImpossible(p.History, initial, first)
	default:
		// The dropped writes cannot change the verdict, but they may make more responses valid.
		var ignored []slotless.Operation
		if dropped.Writes > 0 {
			ignored = slotless.IgnoredWrites(methods.Model, toSlotless(p.operations), first.Partition)
		}
		b := options.newBudget(p.fromSlotless(first.Operations))
		explanation := methods.Explain(initial.Only(first.Key), first.Operations, ignored, first.StuckAt, b)
		r.addExplanation(p.History, explanation, options.Timeout, b)
	}
	r.conclude(p.History, outcomes, brute)
}

// slotlessChecker returns the checker for the history's model.
func (h *History) slotlessChecker(options Options) *slotless.Checker {
	return &slotless.Checker{Model: h.model(), Timeout: options.Timeout, Budget: options.budget,
		Progress: options.Progress, Porcupine: h.searchSlotless, MaxForPorcupine: options.MaxPartition}
}

func (h *History) model() *semantics.Model { return new(machineNamed(h.Machine).Model) }

// searchSlotless runs Porcupine on some operations of the history.
func (h *History) searchSlotless(initial semantics.State, operations []slotless.Operation, allowed time.Duration,
	b *work.Budget) slotless.Verdict {
	return slotless.Verdict(searchByKey(h.Machine, initial, h.fromSlotless(operations), allowed, b))
}

// toSlotless returns what package slotless needs of some operations.
func toSlotless(operations []Operation) []slotless.Operation {
	converted := make([]slotless.Operation, len(operations))
	for i, o := range operations {
		converted[i] = slotless.Operation{Client: o.Client, Input: o.Input, Output: o.Output, Call: o.Call,
			Return: o.Return}
	}
	return converted
}

// fromSlotless is the inverse of toSlotless, for operations of the history.
func (h *History) fromSlotless(operations []slotless.Operation) []Operation {
	converted := make([]Operation, len(operations))
	for i := range operations {
		converted[i] = h.operationOf(&operations[i])
	}
	return converted
}

// operationOf adds what the event of its call says about an operation.
func (h *History) operationOf(o *slotless.Operation) Operation {
	call := &h.Events[o.Call]
	return Operation{Client: o.Client, Seq: call.Seq, Node: call.Node, Input: o.Input, Output: o.Output,
		Call: o.Call, Return: o.Return}
}

// firstViolation returns the partition with the earliest violation, or nil.
func firstViolation(outcomes []slotless.Outcome) (first *slotless.Outcome) {
	for i := range outcomes {
		if o := &outcomes[i]; o.Verdict == slotless.Violation && (first == nil || o.VisibleAt() < first.VisibleAt()) {
			first = o
		}
	}
	return first
}

// creditedChecker returns the most expensive checker that has contributed to the verdict.
func creditedChecker(outcomes []slotless.Outcome, firstViolation *slotless.Outcome) checker {
	used := func(m slotless.Method) bool {
		return slices.ContainsFunc(outcomes, func(o slotless.Outcome) bool { return o.Method == m })
	}
	switch {
	case firstViolation != nil && firstViolation.Impossible != nil: // A rule sufficed, without a search.
		return byInference
	case used(slotless.ByPorcupine):
		return byPorcupine
	case used(slotless.ByJustInTime):
		return byJustInTime
	}
	return byInference
}

// unexplained returns the counterexample for a response that no order explains.
func (h *History) unexplained(invalid *slotless.Operation, want string) *Counterexample {
	return &Counterexample{Rule: RuleOrder, Operation: new(h.operationOf(invalid)), Want: want, Found: invalid.Output,
		Where: h.Where(int(invalid.Return)), Event: invalid.Return, machine: h.Machine}
}

// explainImpossible reports a response that is wrong in every order, and chooses what to draw.
func (r *Report) explainImpossible(h *History, initial semantics.State, o *slotless.Outcome) {
	found := o.Impossible
	bad := h.unexplained(found.Operation, found.Want)
	r.Counterexample = bad
	if other := found.Other; other != nil {
		bad.Other = new(h.operationOf(other))
		bad.Hint = fmt.Sprintf("compare %s: client %d %s -> %s", h.cite(int(other.Return)),
			other.Client, other.Input, other.Output)
	}

	switch {
	case found.IsWrongAlone: // No other operation is needed to show it.
		start := initial.Only(o.Key)
		r.Smallest = &Smallest{Initial: slotless.FormatState(start), Operations: []Operation{*bad.Operation},
			initial: start, history: h}
	case bad.Other != nil:
		r.nearViolation = []Operation{*bad.Other, *bad.Operation}
		r.ownOrder = []Placement{{Call: bad.Other.Call, State: "(not computed)"}}
	default:
		// Draw the operations that were called shortly before and after it.
		at := slices.IndexFunc(o.Operations, func(o slotless.Operation) bool { return o.Call == bad.Operation.Call })
		r.nearViolation = h.fromSlotless(o.Operations[max(0, at-drawnBefore):min(at+drawnAfter, len(o.Operations))])
		r.isNearViolationCut = len(r.nearViolation) < len(o.Operations)
	}
}

// addExplanation reports the first invalid response, and a subhistory: a few operations that prove
// it invalid. Porcupine must agree that they are not linearizable.
func (r *Report) addExplanation(h *History, e slotless.Explanation, allowed time.Duration, b *work.Budget) {
	if e.Invalid == nil {
		r.Notes = append(r.Notes, "the search for the first invalid response gave up")
		return
	}
	r.Counterexample = h.unexplained(e.Invalid, "another response (the search for valid responses gave up)")
	if c := r.Counterexample; len(e.Outputs) > 0 {
		c.Responses, c.IsPartial, c.states = e.Outputs, e.IsPartial, e.States
		c.Want = oneOf(c.Responses) + c.partialNote()
	}
	s := e.Smallest
	if s == nil {
		return
	}

	r.Smallest = &Smallest{Initial: slotless.FormatState(s.Initial), Operations: h.fromSlotless(s.Operations),
		initial: s.Initial, history: h, cycle: s.ShortestCycle(b), isIncomplete: s.IsIncomplete}
	start := time.Now()
	v := searchByKey(h.Machine, s.Initial, r.Smallest.Operations, allowed, b)
	r.add(byPorcupine, start, Judgement{Scope: "smallest part", Operations: len(s.Operations), Verdict: v,
		Comment: searchComments[v]})
	if v == Linearizable {
		r.Disagreement = "the just-in-time search finds no order where porcupine finds one"
	}
}

// conclude sets the reason for the verdict.
func (r *Report) conclude(h *History, outcomes []slotless.Outcome, brute Verdict) {
	if brute != Unknown && r.Verdict != Unknown && brute != r.Verdict {
		r.Disagreement = fmt.Sprintf("the search says %v, brute force says %v", r.Verdict, brute)
	}
	if slices.ContainsFunc(outcomes, func(o slotless.Outcome) bool { return o.IsDisputed }) {
		r.Disagreement = "the search finds an order for a response that is impossible by itself"
	}
	if r.Reason = searchReasons[r.Verdict]; r.Verdict == Unknown {
		r.Reason = r.whyUnknown(h, outcomes)
	}
	r.finish()
}

// whyUnknown describes the largest partition without a verdict, and suggests remedies.
func (r *Report) whyUnknown(h *History, outcomes []slotless.Outcome) string {
	var hardest *slotless.Outcome
	unknown, pending, remedy := 0, 0, "More time may help (--timeout), or"
	for i := range outcomes {
		if o := &outcomes[i]; o.Verdict == slotless.Unknown {
			unknown++
			if o.IsTooWide {
				remedy = "That is more than a search can hold. Try"
			}
			if hardest == nil || len(o.Operations) > len(hardest.Operations) {
				hardest = o
			}
		}
	}
	for i := range hardest.Operations {
		if hardest.Operations[i].Pending() {
			pending++
		}
	}
	where := ""
	if hardest.Key != "" {
		longest := hardest.Key
		if r.partitions < r.Keys {
			longest = "that of " + longest
		}
		where = fmt.Sprintf(" on %s, the longest of them %s", r.countParts(unknown), longest)
	}
	return fmt.Sprintf("the searches gave up%s: up to %d operations are open at once, %d are never answered. "+
		"%s fewer clients for a key, a shorter run, fewer lost responses", where,
		widthWithPending(h.fromSlotless(hardest.Operations)), pending, remedy)
}
