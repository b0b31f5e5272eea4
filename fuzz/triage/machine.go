package triage

import (
	"fmt"
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/workload"
)

// This file keeps a report from blaming the protocol for a bug in the replicated state machine. The
// checkers replay commands on that machine to learn the right responses, so a machine that is not
// deterministic, for example, looks like a failure of consensus.

// A MachineError says that the state machine of a failing run is wrong by itself. The run is then
// neither shrunk nor drawn, because its checkers trust that machine, and would blame the protocol.
type MachineError struct{ cause error }

func (e *MachineError) Error() string {
	return fmt.Sprintf("FAILED the state machine: %v\n"+
		"Fix that first. Until then, a failing run says nothing about the protocol.", e.cause)
}

// isBuiltIn reports whether a run uses one of this project's state machines, and not an
// application's.
func isBuiltIn(r runs.Run) bool { return slices.Contains(workload.Machines, r.Machine) }

// CheckMachine returns a *MachineError, or nil if the state machine shows no fault of its own in
// the run.
func CheckMachine(o *runs.Outcome) error {
	if err := o.CheckMachine(); err != nil {
		return &MachineError{err}
	}
	return nil
}
