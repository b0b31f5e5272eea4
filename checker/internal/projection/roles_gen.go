// Code generated from the roles in impl/paxos by go generate; DO NOT EDIT.

package projection

import (
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// Acceptor converts the role.
func (p *Projection) Acceptor(r *paxos.Acceptor) model.Acceptor {
	return model.Acceptor{
		Running:   true,
		BallotNum: Ballot(r.BallotNum),
		Accepted:  Table(&r.Accepted, p.Vote),
		First:     int(r.First),
		Decided:   int(r.Decided),
	}
}

// AcceptorOf converts the role back.
func AcceptorOf(r model.Acceptor) *paxos.Acceptor {
	return &paxos.Acceptor{
		BallotNum: BallotOf(r.BallotNum),
		Accepted:  SlotsOf(r.Accepted, VoteOf),
		First:     paxos.Slot(r.First),
		Decided:   paxos.Slot(r.Decided),
	}
}

// Replica converts the role, without its checkpoint and the result of its executed slots.
func (p *Projection) Replica(r *paxos.Replica) model.Replica {
	return model.Replica{
		Running:   true,
		Slot:      int(r.Slot),
		NextSlot:  int(r.NextSlot),
		Proposals: Table(&r.Proposals, p.Proposal),
		Decisions: Table(&r.Decisions, p.Proposal),
		First:     int(r.First),
		Leader:    model.Address(r.Leader),
		Reading:   int(r.Reading),
		Told:      Told(r.Told),
	}
}

// ReplicaOf converts the role back, without its checkpoint and the result of its executed slots.
func ReplicaOf(r model.Replica) *paxos.Replica {
	return &paxos.Replica{
		Slot:      paxos.Slot(r.Slot),
		NextSlot:  paxos.Slot(r.NextSlot),
		Proposals: SlotsOf(r.Proposals, ProposalOf),
		Decisions: SlotsOf(r.Decisions, ProposalOf),
		First:     paxos.Slot(r.First),
		Leader:    paxos.Address(r.Leader),
		Reading:   uint64(r.Reading),
		Told:      ToldOf(r.Told),
	}
}

// Leader converts the role.
func (p *Projection) Leader(r *paxos.Leader) model.Leader {
	return model.Leader{
		Running:   true,
		BallotNum: Ballot(r.BallotNum),
		Active:    r.Active,
		Proposals: Table(&r.Proposals, p.Proposal),
	}
}

// LeaderOf converts the role back.
func LeaderOf(r model.Leader) *paxos.Leader {
	return &paxos.Leader{
		BallotNum: BallotOf(r.BallotNum),
		Active:    r.Active,
		Proposals: SlotsOf(r.Proposals, ProposalOf),
	}
}

// Scout converts the role.
func (p *Projection) Scout(r *paxos.Scout) model.Scout {
	return model.Scout{
		Running:           true,
		BallotNum:         Ballot(r.BallotNum),
		Promised:          model.Nodes(r.Promised),
		AcceptedProposals: Table(&r.AcceptedProposals, p.Vote),
	}
}

// ScoutOf converts the role back.
func ScoutOf(r model.Scout) *paxos.Scout {
	return &paxos.Scout{
		BallotNum:         BallotOf(r.BallotNum),
		Promised:          paxos.Addresses(r.Promised),
		AcceptedProposals: SlotsOf(r.AcceptedProposals, VoteOf),
	}
}

// Commander converts the role.
func (p *Projection) Commander(r *paxos.Commander) model.Commander {
	return model.Commander{
		BallotNum: Ballot(r.BallotNum),
		Slot:      int(r.Slot),
		Proposal:  p.Proposal(r.Proposal),
		Accepted:  model.Nodes(r.Accepted),
	}
}

// CommanderOf converts the role back.
func CommanderOf(r model.Commander) *paxos.Commander {
	return &paxos.Commander{
		BallotNum: BallotOf(r.BallotNum),
		Slot:      paxos.Slot(r.Slot),
		Proposal:  ProposalOf(r.Proposal),
		Accepted:  paxos.Addresses(r.Accepted),
	}
}

// Bootstrap converts the role.
func (p *Projection) Bootstrap(r *paxos.Bootstrap) model.Bootstrap {
	return model.Bootstrap{
		Running:   true,
		Peer:      model.Address(r.Peer),
		Decisions: Table(&r.Decisions, p.Proposal),
	}
}

// BootstrapOf converts the role back.
func BootstrapOf(r model.Bootstrap) *paxos.Bootstrap {
	return &paxos.Bootstrap{
		Peer:      paxos.Address(r.Peer),
		Decisions: SlotsOf(r.Decisions, ProposalOf),
	}
}

// Seed converts the role.
func (p *Projection) Seed(r *paxos.Seed) model.Seed {
	return model.Seed{
		Running: true,
		Disks:   SeedDisks(r.Disks),
	}
}

// SeedOf converts the role back.
func SeedOf(r model.Seed) *paxos.Seed {
	return &paxos.Seed{
		Disks: SeedDisksOf(r.Disks),
	}
}
