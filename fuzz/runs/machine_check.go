package runs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/impl/machinecheck"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// A run can fail because of its state machine, for example if the machine is not deterministic, and
// the other checkers would then blame the protocol. This file tells the two apart. It takes the
// operations of a run in the order in which the cluster executed them, and has package machinecheck
// apply them to the machine alone. A step here is one such operation, not a step of a node.

// CheckMachine checks the rules of a state machine and the workload's invariant on the operations
// of the run, without a cluster. A built-in machine must also agree with its model. The error names
// the rule, with a few commands that break it.
//
// Call CheckMachine before you act on the verdict of the other checkers.
func (o *Outcome) CheckMachine() error {
	w, err := workload.New(o.Machine)
	if err != nil || o.History == nil {
		return nil // no run has made this Outcome
	}
	return o.checkMachine(w)
}

func (o *Outcome) checkMachine(w workload.Workload) error {
	isBuiltIn := slices.Contains(workload.Machines, o.Machine)
	c := machinecheck.Checker{
		New: w.NewMachine, Invariant: w.Invariant, Reused: w.SharedState, WaitForClock: !isBuiltIn,
	}
	if isBuiltIn {
		c.Model = func(steps []machinecheck.Step) int {
			wrong, _ := firstWrongOutput(w, steps)
			return wrong
		}
	}
	err := c.Check(o.machineSteps())
	if v, ok := errors.AsType[*machinecheck.Violation](err); ok && v.Rule == machinecheck.RuleModel {
		_, want := firstWrongOutput(w, v.Steps)
		v.Detail = fmt.Sprintf("the model in checker/internal/sequential/%s.go wants %s", w.Machine, want)
	}
	return err
}

// firstWrongOutput returns the first call that the model of a built-in machine rejects, or -1, and
// the response that the model wants.
func firstWrongOutput(w workload.Workload, steps []machinecheck.Step) (index int, want string) {
	r := linear.NewRecorder(linear.Header{Machine: w.Machine, Initial: w.NewMachine().Snapshot()})
	for i, step := range steps {
		slot, respond := uint64(i+1), r.Return
		if step.Kind == machinecheck.Read {
			respond = r.Read
		}
		// One client, number 1, makes all calls at time 0. The slot is also the sequence number.
		r.Call(0, 1, slot, "", step.Input)
		respond(0, 1, slot, "", step.Output, slot)
	}
	if linear.Validate(r.History()) != nil {
		return -1, "" // there is no step, or a snapshot that the run's own check rejects
	}
	if _, bad := linear.Certificate(r.History(), linear.Options{}); bad != nil {
		return int(bad.Slot) - 1, bad.Want
	}
	return -1, ""
}

// checkInvariant returns the first violation of the workload's invariant, or nil.
func (o *Outcome) checkInvariant(w workload.Workload) *sim.Violation {
	if w.Invariant == nil {
		return nil
	}
	v := machinecheck.Checker{New: w.NewMachine, Invariant: w.Invariant}.CheckInvariant(o.machineSteps())
	if v == nil {
		return nil
	}
	reason, _, _ := strings.Cut(v.Detail, "\n")
	if len(v.Steps) > 0 {
		reason = v.Describe(v.Steps[len(v.Steps)-1]) + ": " + reason
	}
	return &sim.Violation{Property: "Invariant", Detail: reason}
}

// machineSteps returns the commands in the order of their slots, and each quorum read where it was
// answered. The inputs are those of the clients, so that a bug of the protocol cannot invent or
// repeat one.
func (o *Outcome) machineSteps() []machinecheck.Step {
	type operation struct {
		position uint64 // 2*slot for a command; 2*slot-1 for a read of the state before that slot
		kind     machinecheck.Kind
		input    string
	}
	var all []operation
	inputs := map[[2]uint64]string{} // by client and sequence number
	executed := map[uint64]uint64{}  // the last sequence number of each client
	for i := range o.History.Events {
		e := &o.History.Events[i]
		switch call := [2]uint64{e.Client, e.Seq}; {
		case e.Kind == linear.Call:
			inputs[call] = e.Input
		case e.Kind == linear.Return && e.Before != 0: // a quorum read, which has no slot of its own
			all = append(all, operation{2*e.Before - 1, machinecheck.Read, inputs[call]})
		case e.Kind == linear.Decided && e.Seq > executed[e.Client]:
			if input, called := inputs[call]; called {
				all = append(all, operation{2 * e.Slot, machinecheck.Apply, input})
				executed[e.Client] = e.Seq
				delete(inputs, call)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b operation) int { return cmp.Compare(a.position, b.position) })

	steps := make([]machinecheck.Step, len(all))
	for i, op := range all {
		steps[i] = machinecheck.Step{Kind: op.kind, Input: op.input}
	}
	return steps
}
