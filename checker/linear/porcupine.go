package linear

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// This file adapts a history to Porcupine, the library that searches for a linearization. Porcupine
// takes a model with a step function, and operations with the times of their calls and responses.
// Here the times are indices of events. Operations on different keys are independent, so each key
// is a partition with a search of its own.
//
// Porcupine can only be limited by a timeout, which would make a verdict depend on the load of the
// machine. So the model counts steps of work, and rejects every operation once they are spent. Each
// search has an allowance of steps, and all searches together have a budget.

// A porcupineInput is an operation as Porcupine's input.
type porcupineInput struct {
	*Operation
	key       string // names its partition
	readOnly  bool
	allowance *work.Allowance // the steps that are left for its partition
}

// Porcupine searches for an order of all operations, which need not be that of the slots. The
// history must be valid. Unknown means that the search took all steps that options.Timeout allows.
func Porcupine(h *History, options Options) Verdict {
	return parse(h).porcupine(options)
}

func (p *parsedHistory) porcupine(options Options) Verdict {
	if p.Search != nil {
		return Unknown
	}
	operations := p.operationsToOrder(options)
	searchAmong := func(operations []Operation) Verdict {
		return searchByKey(p.Machine, p.initial(), operations, options.timeout(), options.budget)
	}

	// A pending operation has no response, and so fits anywhere: each one doubles the search. So
	// first give it the response that follows from the log of decided slots. Any order that
	// explains those responses is also one of the original operations, so the log is only a hint:
	// if it is wrong, the full search decides.
	if completed := p.completeFromLog(operations, options); completed != nil && searchAmong(completed) == Linearizable {
		return Linearizable
	}
	return searchAmong(operations)
}

// completeFromLog returns a copy in which pending operations return last, with the responses that
// the log gives them. It returns nil if there are none, or if the log may not be used.
func (p *parsedHistory) completeFromLog(operations []Operation, options Options) []Operation {
	usesLog := len(p.log) > 0 && !options.KeepPending
	if !usesLog || !slices.ContainsFunc(operations, func(o Operation) bool { return o.Pending() }) {
		return nil
	}
	operations = slices.Clone(operations)
	sessions := newSessions(operations)
	machine := p.initial()
	for _, s := range p.executed() {
		output := machine.Apply(s.input)
		// A pending read stays pending, so that the search leaves it out.
		if o := sessions[s.client].find(operations, s.seq); o != nil && o.Pending() && !o.readOnly(p.Machine) {
			o.Slot = s.number
			o.Output = output
			o.Return = int64(len(p.Events))
		}
	}
	return operations
}

// searchByKey runs Porcupine on each partition. A violation in any of them is a violation.
func searchByKey(machine string, initial semantics.State, operations []Operation, allowed time.Duration,
	b *work.Budget) Verdict {
	parts := partitionByKey(porcupineOperations(machine, operations))
	verdicts := make([]Verdict, len(parts))
	var violated atomic.Bool
	work.InParallel(len(parts), func(i int) {
		if violated.Load() {
			return
		}
		if verdicts[i] = searchPartition(initial, parts[i], allowed, b); verdicts[i] == Violation {
			violated.Store(true)
		}
	})
	switch {
	case violated.Load():
		return Violation
	case slices.Contains(verdicts, Unknown):
		return Unknown
	}
	return Linearizable
}

// searchPartition runs Porcupine on one partition. When the steps are spent, the model rejects
// every step, so Porcupine backtracks to the start and returns.
func searchPartition(initial semantics.State, operations []porcupine.Operation, allowed time.Duration,
	b *work.Budget) Verdict {
	allowance := shareAllowance(operations, allowed, b)
	switch m := porcupineModel(initial); {
	case porcupine.CheckOperations(m, operations):
		return Linearizable
	case allowance.Exhausted():
		return Unknown
	}
	return Violation
}

// shareAllowance gives the operations of a partition a shared allowance.
func shareAllowance(operations []porcupine.Operation, allowed time.Duration, b *work.Budget) *work.Allowance {
	allowance := b.Allow(work.StepsIn(allowed))
	for i := range operations {
		operations[i].Input.(*porcupineInput).allowance = allowance
	}
	return allowance
}

// porcupineOperations converts operations for Porcupine. It leaves out pending reads, which fit any
// order, unless they are among kept.
func porcupineOperations(machine string, operations []Operation, kept ...Operation) []porcupine.Operation {
	rows := map[uint64]int{} // by client: its row in the visualization
	var converted []porcupine.Operation
	for i := range operations {
		o := &operations[i]
		c := &porcupineInput{Operation: o, key: partitionKey(machine, o.Input), readOnly: o.readOnly(machine)}
		if o.Pending() && c.readOnly && !slices.ContainsFunc(kept, o.isSameCall) {
			continue
		}
		row, known := rows[o.Client]
		if !known {
			row = len(rows)
			rows[o.Client] = row
		}
		converted = append(converted, porcupine.Operation{ClientId: row, Input: c, Call: o.Call,
			Return: o.Return, Metadata: o})
	}
	return converted
}

// porcupineModel returns the porcupine model for a state. Init returns nil, because it does not
// know its partition. The first step replaces nil by the part of the initial state that its key
// sees.
func porcupineModel(initial semantics.State) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return nil },
		Step: func(current, input, _ any) (bool, any) {
			s, _ := current.(semantics.State)
			return porcupineStep(initial, s, input.(*porcupineInput))
		},
		Equal: func(a, b any) bool { return a.(semantics.State).Equal(b.(semantics.State)) },
		Hash:  func(s any) uint64 { return s.(semantics.State).Hash() },

		DescribeState: func(s any) string { return describeState(s.(semantics.State)) },
	}
}

// stepCost is the cost of a porcupine step in steps of an allowance: porcupine copies and stores
// states. A state with several keys costs that much for each.
const stepCost = 4

// porcupineStep applies an operation to s, which is nil at the start, and checks its response.
func porcupineStep(initial, s semantics.State, input *porcupineInput) (bool, any) {
	if !input.allowance.Spend(stepCost*max(1, semantics.CopiedKeys(s))) ||
		!input.allowance.Budget.Spend(work.TransitionCost+semantics.CopyCost(s)) {
		return false, s
	}
	if s == nil {
		s = initial.Only(input.key)
	}
	if builtin, ok := s.(*builtinState); ok { // The bank and the key-value store need no copy.
		return builtin.step(input.Operation)
	}
	if !input.readOnly {
		s = s.Clone()
	}
	output := respond(s, input.Operation, input.readOnly)
	return input.Pending() || output == input.Output, s
}

// partitionByKey groups operations by their keys.
func partitionByKey(operations []porcupine.Operation) [][]porcupine.Operation {
	keyOf := func(i int) string { return operations[i].Input.(*porcupineInput).key }
	_, parts := semantics.GroupByKey(operations, keyOf)
	return parts
}
