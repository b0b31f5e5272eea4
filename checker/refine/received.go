package refine

// This file converts a received message from the code's types to those of the Go specification.

import (
	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// inputsOnly keeps the inputs of commands, and drops their outputs, which the real machine checks.
var inputsOnly = projection.Projection{Proposal: projection.Proposal, State: func(s paxos.State) model.MachineState {
	m := model.MachineState{Sessions: projection.Sessions(s.Sessions)}
	m.Votes = projection.Votes(s.Voters)
	return m
}}

// toModelMessage converts a message for the model.
func toModelMessage(m *model.Message, e *paxos.Envelope) {
	*m = model.Message{From: int(e.From), To: int(e.To)}
	inputsOnly.Message(m, e.Message)
}
