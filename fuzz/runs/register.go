package runs

import (
	"multipaxos/checker/linear"
	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/workload"
)

// This file lets users run the checks on a state machine of their own. A workload is such a machine
// together with a generator of its operations. Three packages look up machines by name: workload
// for the runs, refine for trace validation, and linear for the histories. Register tells all
// three.
//
// A built-in machine has an independent sequential model, with which linear compares the responses.
// A user's machine has none, so a separate instance of the machine serves as its model.

// Register makes a state machine and its client operations available under a name: to simulations
// and schedules, and so to soaks and searches, and to the checkers of traces, journals and
// histories. create must return a new workload for each run. Registering a name again replaces its
// workload; Register panics if the state machine is then of another type.
func Register(machine string, create func() workload.Workload) {
	w := create()
	linear.Define(machine, func() linear.Machine { return modelOf(w) })
	refine.Register(machine, w.NewMachine)
	workload.Register(machine, create)
}

// withOneInitialState returns a constructor whose machines all begin in the same state. New
// machines may differ, as by a random ID, but a history must name the state with which its cluster
// was bootstrapped.
func withOneInitialState(create func() paxos.Machine) func() paxos.Machine {
	initial := create().Snapshot()
	if create().Snapshot() == initial {
		return create
	}
	return func() paxos.Machine {
		m := create()
		_ = m.Restore(initial) // the nodes restore it too, and then report the error
		return m
	}
}

// A keyer names the key that an operation uses, so that the checker can treat each key separately.
type keyer interface{ Key(input string) string }

// modelOf returns a machine for the linearizability checker. The checker asks the machine which
// operations are reads, so a machine that cannot tell gets the workload's ReadOnly.
func modelOf(w workload.Workload) linear.Machine {
	m := w.NewMachine()
	if _, ok := m.(interface{ ReadOnly(string) bool }); ok || w.ReadOnly == nil {
		return m
	}
	model := readOnlyModel{m, w.ReadOnly}
	if k, ok := m.(keyer); ok {
		return keyedModel{model, k}
	}
	return model
}

// A readOnlyModel adds the method ReadOnly to a machine.
type readOnlyModel struct {
	linear.Machine
	readOnly func(input string) bool
}

func (m readOnlyModel) ReadOnly(input string) bool { return m.readOnly(input) }

// UnwrapMachine lets the checker find the machine's other optional methods.
func (m readOnlyModel) UnwrapMachine() linear.Machine { return m.Machine }

// A keyedModel is a readOnlyModel that keeps the machine's method Key.
type keyedModel struct {
	readOnlyModel
	keyer
}
