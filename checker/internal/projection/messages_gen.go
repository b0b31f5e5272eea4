// Code generated from impl/paxos/message.go by go generate; DO NOT EDIT.

package projection

import (
	"fmt"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// Message converts a message between nodes, without its sender and receiver.
func (p *Projection) Message(m *model.Message, message paxos.Message) {
	switch b := message.(type) {
	case paxos.Propose:
		m.Type = model.Propose
		m.Slot = int(b.Slot)
		m.Proposal = p.Proposal(b.Proposal)
	case paxos.Prepare:
		m.Type = model.Prepare
		m.BallotNum = Ballot(b.BallotNum)
		m.Slot = int(b.Slot)
	case paxos.Promise:
		m.Type = model.Promise
		m.BallotNum = Ballot(b.BallotNum)
		m.AcceptedProposals = Table(&b.AcceptedProposals, p.Vote)
		m.Disk = int(b.Disk)
	case paxos.Accept:
		m.Type = model.Accept
		m.Slot = int(b.Slot)
		m.BallotNum = Ballot(b.BallotNum)
		m.Proposal = p.Proposal(b.Proposal)
	case paxos.Accepted:
		m.Type = model.Accepted
		m.Slot = int(b.Slot)
		m.BallotNum = Ballot(b.BallotNum)
		m.Disk = int(b.Disk)
	case paxos.Preempted:
		m.Type = model.Preempted
		m.Slot = int(b.Slot)
		m.BallotNum = Ballot(b.PreemptedBy)
	case paxos.Decision:
		m.Type = model.Decision
		m.Slot = int(b.Slot)
		m.Proposal = p.Proposal(b.Proposal)
	case paxos.Active:
		m.Type = model.Active
		m.BallotNum = Ballot(b.BallotNum)
		m.Slot = int(b.Slot)
	case paxos.Join:
		m.Type = model.Join
		m.Disk = int(b.Disk)
	case paxos.Welcome:
		m.Type = model.Welcome
		m.State = p.State(b.State)
		m.Slot = int(b.Slot)
		m.Decisions = Table(&b.Decisions, p.Proposal)
	case paxos.Ask:
		m.Type = model.Ask
		m.Number = int(b.Number)
	case paxos.Told:
		m.Type = model.Told
		m.Number = int(b.Number)
		m.Slot = int(b.Slot)
		m.Disk = int(b.Disk)
	default:
		panic(fmt.Sprintf("projection: %v is not a message between nodes", message))
	}
}

// MessageOf converts a message between nodes. A Welcome gets no State, because the model has only
// part of it.
func MessageOf(m *model.Message) paxos.Message {
	switch m.Type {
	case model.Propose:
		return paxos.Propose{
			Slot:     paxos.Slot(m.Slot),
			Proposal: ProposalOf(m.Proposal),
		}
	case model.Prepare:
		return paxos.Prepare{
			BallotNum: BallotOf(m.BallotNum),
			Slot:      paxos.Slot(m.Slot),
		}
	case model.Promise:
		return paxos.Promise{
			BallotNum:         BallotOf(m.BallotNum),
			AcceptedProposals: SlotsOf(m.AcceptedProposals, VoteOf),
			Disk:              paxos.DiskID(m.Disk),
		}
	case model.Accept:
		return paxos.Accept{
			Slot:      paxos.Slot(m.Slot),
			BallotNum: BallotOf(m.BallotNum),
			Proposal:  ProposalOf(m.Proposal),
		}
	case model.Accepted:
		return paxos.Accepted{
			Slot:      paxos.Slot(m.Slot),
			BallotNum: BallotOf(m.BallotNum),
			Disk:      paxos.DiskID(m.Disk),
		}
	case model.Preempted:
		return paxos.Preempted{
			Slot:        paxos.Slot(m.Slot),
			PreemptedBy: BallotOf(m.BallotNum),
		}
	case model.Decision:
		return paxos.Decision{
			Slot:     paxos.Slot(m.Slot),
			Proposal: ProposalOf(m.Proposal),
		}
	case model.Active:
		return paxos.Active{
			BallotNum: BallotOf(m.BallotNum),
			Slot:      paxos.Slot(m.Slot),
		}
	case model.Join:
		return paxos.Join{
			Disk: paxos.DiskID(m.Disk),
		}
	case model.Welcome:
		return paxos.Welcome{
			Slot:      paxos.Slot(m.Slot),
			Decisions: SlotsOf(m.Decisions, ProposalOf),
		}
	case model.Ask:
		return paxos.Ask{
			Number: uint64(m.Number),
		}
	case model.Told:
		return paxos.Told{
			Number: uint64(m.Number),
			Slot:   paxos.Slot(m.Slot),
			Disk:   paxos.DiskID(m.Disk),
		}
	}
	panic(fmt.Sprintf("projection: unknown message type in %+v", *m))
}
