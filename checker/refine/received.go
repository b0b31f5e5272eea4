package refine

// This file converts a message of a trace from the types of impl/paxos to those of the Go
// specification, so that the specification's node can receive the message.

import (
	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// inputsOnly is the conversion that the validator uses. It keeps the inputs of commands. It drops
// outputs and snapshots, which execute.go checks with a real state machine.
var inputsOnly = projection.Projection{Proposal: projection.Proposal, State: func(s paxos.State) model.MachineState {
	m := model.MachineState{Sessions: projection.Sessions(s.Sessions)}
	m.Voters = projection.Voters(s.Voters)
	return m
}}

// toModelMessage sets m to the specification's form of the message in e.
func toModelMessage(m *model.Message, e *paxos.Envelope) {
	*m = model.Message{From: int(e.From), To: int(e.To)}
	inputsOnly.Message(m, e.Message)
}
