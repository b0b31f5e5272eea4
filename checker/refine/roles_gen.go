// Code generated from the roles in impl/paxos by go generate; DO NOT EDIT.

package refine

import (
	"slices"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// sameAcceptor leaves these fields to compare.go: Accepted.
func sameAcceptor(m *model.Acceptor, r *paxos.Acceptor) bool {
	if r == nil {
		return !m.Running
	}
	return m.Running &&
		sameBallot(m.BallotNum, r.BallotNum) &&
		m.First == int(r.First) &&
		m.Decided == int(r.Decided)
}

// sameReplica leaves these fields to compare.go: Decisions, Sessions, Voters.
func sameReplica(m *model.Replica, r *paxos.Replica) bool {
	if r == nil {
		return !m.Running
	}
	return m.Running &&
		m.Slot == int(r.Slot) &&
		m.NextSlot == int(r.NextSlot) &&
		sameProposals(m.Proposals, &r.Proposals) &&
		m.First == int(r.First) &&
		m.Leader == int(r.Leader) &&
		m.Reading == int(r.Reading) &&
		slices.EqualFunc(m.Told, r.Told, sameTold)
}

func sameLeader(m *model.Leader, r *paxos.Leader) bool {
	if r == nil {
		return !m.Running
	}
	return m.Running &&
		sameBallot(m.BallotNum, r.BallotNum) &&
		m.Active == r.Active &&
		sameProposals(m.Proposals, &r.Proposals)
}

func sameScout(m *model.Scout, r *paxos.Scout) bool {
	if r == nil {
		return !m.Running
	}
	return m.Running &&
		sameBallot(m.BallotNum, r.BallotNum) &&
		m.Promised == model.Nodes(r.Promised) &&
		sameVotes(m.AcceptedProposals, &r.AcceptedProposals)
}

func sameCommander(m *model.Commander, r *paxos.Commander) bool {
	return sameBallot(m.BallotNum, r.BallotNum) &&
		m.Slot == int(r.Slot) &&
		sameProposal(&m.Proposal, r.Proposal) &&
		m.Accepted == model.Nodes(r.Accepted)
}

func sameBootstrap(m *model.Bootstrap, r *paxos.Bootstrap) bool {
	if r == nil {
		return !m.Running
	}
	return m.Running &&
		m.Peer == int(r.Peer) &&
		sameProposals(m.Decisions, &r.Decisions)
}

func sameSeed(m *model.Seed, r *paxos.Seed) bool {
	if r == nil {
		return !m.Running
	}
	return m.Running &&
		slices.Equal(m.Disks, projection.SeedDisks(r.Disks))
}
