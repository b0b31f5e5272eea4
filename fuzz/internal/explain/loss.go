package explain

import (
	"fmt"
	"slices"

	"multipaxos/checker/linear"
	"multipaxos/checker/refine"
	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
)

// This file puts a wrong response into words, for the banner of a failing run's page: what the
// client got, what it should have got, and which lost or repeated operation would explain the
// difference.

// maxOperations limits the histories in which describeLoss looks for the lost operations. Its cost
// is quadratic.
const maxOperations = 100

// describeResponse says which response no order explains.
func describeResponse(bad *linear.Counterexample) string {
	op := bad.Operation
	got, want := narrate.QuoteBoth(op.Output, bad.Want)
	text := fmt.Sprintf("Client %d got %s for %s", op.Client, got, narrate.Quote(op.Input))
	switch {
	case bad.Rule != linear.RuleOrder:
		return text + ", which contradicts the log."
	case bad.Responses == nil:
		return fmt.Sprintf("%s, which no order of the operations explains: expected %s.", text, bad.Want)
	}
	return fmt.Sprintf("%s, but should have got %s.", text, want)
}

// describeLoss looks for a simple mistake of a single machine that would give the wrong response:
// it forgets acknowledged operations, or executes one twice. It returns "" if there is none.
func describeLoss(h *linear.History, wrong *linear.Operation) string {
	newMachine, err := refine.MachineOf(h.Machine)
	acknowledged := acknowledgedBefore(h, wrong)
	if err != nil || len(acknowledged) > maxOperations {
		return ""
	}
	// explains reports whether a machine gives the wrong response after these operations.
	explains := func(before ...[]linear.Operation) (ok bool) {
		defer func() { ok = recover() == nil && ok }() // a user's machine may panic
		m := newMachine()
		if m.Restore(h.Initial) != nil {
			return false
		}
		for _, op := range slices.Concat(before...) {
			m.Apply(op.Input)
		}
		if answer, isRead := paxos.Query(m, wrong.Input); isRead && answer == wrong.Output {
			return true
		}
		return m.Apply(wrong.Input) == wrong.Output
	}
	if explains(acknowledged) { // the response needs no mistake
		return ""
	}

	for i, op := range slices.Backward(acknowledged) {
		lost := narrate.Quote(op.Input)
		switch earlier, later := acknowledged[:i], acknowledged[i+1:]; {
		case explains(earlier, later): // only op is lost
		case explains(earlier):
			lost += " and all after it"
		default:
			continue
		}
		return fmt.Sprintf("It is as if %s had never happened, although client %d had already got %s for it.",
			lost, op.Client, narrate.Quote(op.Output))
	}
	for _, op := range append([]linear.Operation{*wrong}, acknowledged...) {
		if explains(acknowledged, []linear.Operation{op}) {
			return fmt.Sprintf("It is as if client %d’s %s had been executed twice.",
				op.Client, narrate.Quote(op.Input))
		}
	}
	return ""
}

// acknowledgedBefore returns the operations whose responses precede that of wrong, in their order.
// It omits quorum reads, which have Event.Before set.
func acknowledgedBefore(h *linear.History, wrong *linear.Operation) (ops []linear.Operation) {
	inputs := map[[2]uint64]string{}
	for _, e := range h.Events {
		request := [2]uint64{e.Client, e.Seq}
		switch {
		case e.Kind == linear.Call:
			inputs[request] = e.Input
		case e.Kind == linear.Return && request == [2]uint64{wrong.Client, wrong.Seq}:
			return ops
		case e.Kind == linear.Return && e.Before == 0:
			ops = append(ops, linear.Operation{Client: e.Client, Input: inputs[request], Output: e.Output})
		}
	}
	return ops
}
