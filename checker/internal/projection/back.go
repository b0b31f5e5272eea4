package projection

import (
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// This file converts values of the Go specification (package model) to those of the protocol's
// code, for example to print them in a verdict. project.go has the other direction. The key of a
// model.Table is always called Slot, even where it is a node.

// BallotOf converts a ballot.
func BallotOf(b model.Ballot) paxos.Ballot {
	return paxos.Ballot{N: uint64(b.N), Leader: paxos.Address(b.Leader)}
}

// ProposalOf converts a proposal.
func ProposalOf(p model.Proposal) paxos.Proposal {
	return paxos.Proposal{Caller: paxos.Address(p.Caller), ClientID: paxos.ClientID(p.ClientID), Seq: uint64(p.Seq),
		Input: p.Input, Disk: paxos.DiskID(p.Disk)}
}

// VoteOf converts a vote.
func VoteOf(v model.Vote) paxos.Vote {
	return paxos.Vote{BallotNum: BallotOf(v.BallotNum), Proposal: ProposalOf(v.Proposal)}
}

// SlotsOf converts a table by slot.
func SlotsOf[V, W any](t model.Table[V], of func(V) W) (s paxos.Slots[W]) {
	for _, e := range t {
		s.Put(paxos.Slot(e.Slot), of(e.Value))
	}
	return s
}

// VotersOf converts the voters: for each node, its disks, and the slot from which each may vote.
func VotersOf(t model.Voters) (voters paxos.Voters) {
	for member, disks := range t.All() {
		for _, v := range disks {
			voters = append(voters, paxos.Voter{Address: paxos.Address(member), Disk: paxos.DiskID(v.Disk),
				From: paxos.Slot(v.From)})
		}
	}
	return voters
}

// SeedDisksOf converts the disk of each node that a Seed, the role that creates a cluster, has
// collected.
func SeedDisksOf(t model.Table[int]) (voters paxos.Voters) {
	for member, disk := range t.All() {
		voters = append(voters, paxos.Voter{Address: paxos.Address(member), Disk: paxos.DiskID(disk)})
	}
	return voters
}

// ToldOf converts the responses to a read: each Acceptor has told from which slot on it has no
// votes.
func ToldOf(t model.Table[model.Unused]) (told []paxos.Open) {
	for sender, unused := range t.All() {
		told = append(told, paxos.Open{From: paxos.Address(sender), Slot: paxos.Slot(unused.Slot),
			Disk: paxos.DiskID(unused.Disk)})
	}
	return told
}
