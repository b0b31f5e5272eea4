// Code generated from impl/paxos/message.go by go generate; DO NOT EDIT.

package refine

import (
	"slices"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// sameModelMessage compares two messages of the model, but for a Welcome's State.
func sameModelMessage(m, other *model.Message) bool {
	return m.Type == other.Type && m.From == other.From && m.To == other.To &&
		m.Slot == other.Slot &&
		m.BallotNum == other.BallotNum &&
		m.Proposal == other.Proposal &&
		m.Number == other.Number &&
		m.Disk == other.Disk &&
		slices.Equal(m.AcceptedProposals, other.AcceptedProposals) &&
		slices.Equal(m.Decisions, other.Decisions)
}

// sameCodeMessage compares two messages of the code. Some have tables, which == cannot compare.
func sameCodeMessage(a, b paxos.Message) bool {
	switch m := a.(type) {
	case paxos.Promise:
		other, ok := b.(paxos.Promise)
		return ok &&
			m.BallotNum == other.BallotNum &&
			paxos.SameSlots(&m.AcceptedProposals, &other.AcceptedProposals) &&
			m.Disk == other.Disk
	case paxos.Welcome:
		other, ok := b.(paxos.Welcome)
		return ok &&
			sameState(m.State, other.State) &&
			m.Slot == other.Slot &&
			paxos.SameSlots(&m.Decisions, &other.Decisions)
	}
	return a == b
}
