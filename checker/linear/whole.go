package linear

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/slotless"
	"multipaxos/checker/linear/internal/work"
	"multipaxos/checker/linear/linearize"
)

// This file gets Porcupine's second opinion on a whole history. For a history with slots, the first
// opinion is that of [Certificate], which replays the slots; its verdict is called certificate
// below. For a history without slots, [Options.CrossCheck] asks for the second opinion.
//
// Porcupine is the only checker here that others have written, so it sees all of a cluster's
// history. It first searches for an order by itself. If that takes too many steps, it only confirms
// the order of the slots, which takes linear time.
//
// A step is a unit of work, which limits a search in place of time. A search that must decide gets
// all the steps of [Options.Timeout]. One that only seconds the certificate gets far fewer. Either
// divides its steps among the partitions, each of which has the operations on one key.

// Porcupine returns Porcupine's judgement of the whole history. The verdict is Unknown if Porcupine
// gave up, or did not run.
func (r *Report) Porcupine() Judgement {
	if i := slices.IndexFunc(r.Judgements, isPorcupineOnWhole); i >= 0 {
		return r.Judgements[i]
	}
	return Judgement{checker: byPorcupine, Judge: checkerNames[byPorcupine], Comment: "did not see the whole history"}
}

func isPorcupineOnWhole(j Judgement) bool { return j.checker == byPorcupine && j.IsWhole }

// OrderedByPorcupine returns the number of operations for which Porcupine has found an order by
// itself, and the number for which it has only confirmed that of the slots. At least one is 0.
func (r *Report) OrderedByPorcupine() (found, confirmed int) {
	switch j := r.Porcupine(); {
	case j.Verdict != Linearizable:
		return 0, 0
	case j.IsConfirmation:
		return 0, j.Operations
	default:
		return j.Operations, 0
	}
}

// stepsPerOperation bounds a search for an order that is known to exist. Most take far fewer steps,
// and the rest must not dominate the cost of a simulated run.
const stepsPerOperation = 100

// checkWhole adds Porcupine's judgement of a history with slots. It returns Unknown if Porcupine has
// only rejected the slots' order, since another order may exist.
func (r *Report) checkWhole(p *parsedHistory, options Options, certificate Verdict) Verdict {
	start := time.Now()
	if v := r.searchWhole(p, options, certificate); v != Unknown {
		r.add(byPorcupine, start, r.ofWhole(v, searchComments[v]))
		return v
	}
	switch {
	case p.confirm():
		j := r.ofWhole(Linearizable, "confirmed the slots' order, after its own search gave up")
		j.IsConfirmation = true
		r.add(byPorcupine, start, j)
		return Linearizable
	case certificate == Unknown:
		r.add(byPorcupine, start, r.ofWhole(Unknown, searchComments[Unknown]))
	default:
		r.add(byPorcupine, start, r.ofWhole(Violation, "rejected the slots' order, after its own search gave up"))
	}
	return Unknown
}

// searchWhole has Porcupine look for an order by itself, unless the options exclude the history.
func (r *Report) searchWhole(p *parsedHistory, options Options, certificate Verdict) Verdict {
	exceeds := func(size, limit int) bool { return limit != 0 && size > limit }
	tooLarge := exceeds(r.Operations, options.MaxPartitioned)
	if p.Machine == "bank" {
		tooLarge = exceeds(r.Operations, options.MaxSearch) || exceeds(r.Width, options.MaxWidth) ||
			exceeds(r.openAtOnce, options.MaxOpen)
	}
	if tooLarge {
		return Unknown
	}

	fullSearch := work.StepsIn(options.Timeout) / stepCost
	const leastOperations = 200 // A short history may have as many concurrent calls as a long one.
	shortSearch := searchSteps{total: min(fullSearch, stepsPerOperation*max(r.Operations, leastOperations))}
	operations := p.operationsToOrder(options)
	// Operations without a response make a search slow, so first try the responses that the log
	// gives them. If the certificate shows that an order exists, one short search is enough.
	if completed := p.completeFromLog(operations, options); completed != nil {
		if v, _, _ := p.searchAll(completed, shortSearch, options); v == Linearizable || certificate == Linearizable {
			return v
		}
	}
	steps := shortSearch
	if certificate != Linearizable { // The search must decide, and one key may need all steps.
		steps = searchSteps{total: fullSearch, minPerKey: fullSearch}
	}
	v, _, _ := p.searchAll(operations, steps, options)
	return v
}

// searchSteps limits the search of a whole history.
type searchSteps struct {
	total     int // divided among the partitions, in proportion to their operations
	minPerKey int // the least that a partition gets, until the search of one has given up
}

// searchAll has Porcupine search each partition. It also returns the number of operations that
// Porcupine has not put in order.
func (p *parsedHistory) searchAll(operations []Operation, steps searchSteps, options Options) (
	v Verdict, unordered int, outOfMemory bool) {
	m := porcupineModel(p.initial())
	for _, part := range partitionByKey(porcupineOperations(p.Machine, operations)) {
		// The steps also count against the budget of the whole check. Once that has run out, the
		// model rejects every operation, so Illegal then proves nothing.
		checkBudget := shareAllowance(part, math.MaxInt64, options.budget)
		share := int(float64(steps.total) * float64(len(part)) / float64(len(operations)))
		if unordered == 0 {
			share = max(share, steps.minPerKey)
		}
		result, ordered := linearize.Search(m, part, linearize.Limits{Steps: share, StateBytes: stateBytes,
			OutOfMemory: func() { outOfMemory = true }})
		if result == porcupine.Illegal && !checkBudget.Exhausted() {
			return Violation, 0, false
		}
		unordered += len(part) - ordered
	}
	if unordered > 0 {
		return Unknown, unordered, outOfMemory
	}
	return Linearizable, 0, false
}

// stateBytes estimates the memory of a state as a multiple of its snapshot, which has no pointers
// or tables. It leaves out the serial numbers of a bank's deposits, because successive states share
// nearly all of them.
func stateBytes(s any) int {
	const overhead = 3
	return overhead * len(entriesOf(s.(semantics.State)))
}

// confirm reports whether Porcupine accepts the operations in the order of their slots.
func (p *parsedHistory) confirm() bool {
	sessions, slotOfPending := newSessions(p.operations), map[*Operation]uint64{}
	for _, s := range p.executed() {
		if o := sessions[s.client].find(p.operations, s.seq); o != nil && o.Pending() {
			slotOfPending[o] = s.number
		}
	}
	slotOf := func(o *Operation) uint64 { return cmp.Or(o.Before, o.Slot, slotOfPending[o]) }

	order := make([]porcupine.Operation, 0, len(p.operations))
	for i := range p.operations {
		if o := &p.operations[i]; !o.Pending() || slotOfPending[o] != 0 {
			order = append(order, porcupine.Operation{Input: o, Call: o.Call, Return: o.Return})
		}
	}
	slices.SortFunc(order, func(x, y porcupine.Operation) int { // Reads precede the command of their slot.
		a, b := x.Input.(*Operation), y.Input.(*Operation)
		return cmp.Or(cmp.Compare(slotOf(a), slotOf(b)), cmp.Compare(b.Before, a.Before), cmp.Compare(a.Call, b.Call))
	})

	return len(order) == linearize.Confirm(porcupine.Model{
		Init: func() any { return p.initial() },
		Step: func(s, input, _ any) (bool, any) {
			o := input.(*Operation)
			if m, ok := s.(*builtinState); ok {
				return m.step(o)
			}
			return respond(s.(semantics.State), o, false) == o.Output || o.Pending(), s
		},
	}, order)
}

// crossCheck adds Porcupine's judgement of a history without slots, which other methods have judged.
func (r *Report) crossCheck(p *parsedHistory, options Options) {
	if r.Answered == 0 || r.Porcupine().Verdict != Unknown {
		return
	}
	start := time.Now()
	options.budget = options.newBudget(p.operations)
	relevant, _ := slotless.Relevant(p.model(), toSlotless(p.operations), options.budget)
	operations := p.fromSlotless(relevant)
	steps := max(work.StepsIn(options.Timeout)/stepCost, stepsPerOperation*len(operations))
	v, unordered, outOfMemory := p.searchAll(operations, searchSteps{total: steps}, options)
	j := r.ofWhole(v, searchComments[v])
	switch {
	case v == Unknown:
		j.Comment += fmt.Sprintf(", and left out %d of the operations", unordered)
		if outOfMemory {
			j.IsOutOfMemory = true
			j.Comment += " at its memory limit"
		}
	case r.Verdict == Unknown:
		r.Verdict, r.Reason = v, searchReasons[v]
	case r.Verdict != v:
		r.Disagreement = fmt.Sprintf("the search says %v, porcupine says %v", r.Verdict, v)
	}
	r.Judgements = slices.DeleteFunc(r.Judgements, isPorcupineOnWhole)
	r.add(byPorcupine, start, j)
	r.finish()
}
