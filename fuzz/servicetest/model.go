package servicetest

import (
	"cmp"
	"context"
	"slices"

	"github.com/anishathalye/porcupine"

	"multipaxos/impl/machinecheck"
)

// This file checks a state machine's outputs against the user's Service.Model, a porcupine.Model.
// The steps are the commands and queries that ran on one machine, one after another.

// runModel returns the index of the first call that the model rejects, or -1. It passes the model's
// state after each accepted one to visit. The calls do not overlap, so there is no order to search
// for.
func (t *tester) runModel(steps []machinecheck.Step, visit func(step int, state any)) (wrong int) {
	var all []porcupine.Operation
	for i, s := range steps {
		if s.IsCall() {
			all = append(all, porcupine.Operation{Input: s.Input, Output: s.Output, Call: int64(i), Return: int64(i)})
		}
	}
	parts := [][]porcupine.Operation{all}
	if t.model.Partition != nil {
		parts = t.model.Partition(all)
	}

	wrong = -1
	for _, part := range parts {
		slices.SortFunc(part, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
		state := t.model.Init()
		for _, operation := range part {
			step := int(operation.Call)
			ok, next := t.stepModel(state, &operation)
			if !ok {
				if wrong < 0 || step < wrong {
					wrong = step
				}
				break
			}
			state = next
			visit(step, state)
		}
	}
	return wrong
}

func (t *tester) stepModel(state any, o *porcupine.Operation) (bool, any) {
	if t.model.StepContext != nil {
		return t.model.StepContext(context.Background(), state, o.Input, o.Output)
	}
	return t.model.Step(state, o.Input, o.Output)
}
