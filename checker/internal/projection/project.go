// Package projection converts the states and messages of the protocol's code (package paxos) to
// those of the Go specification (package model), and back, so that a checker can compare the two. A
// function such as Ballot converts to the specification, and one such as BallotOf converts back.
//
// The key of a model.Table is always called Slot, even where it is a node or a client.
package projection

import (
	"cmp"
	"slices"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// Ballot converts a ballot.
func Ballot(b paxos.Ballot) model.Ballot { return model.Ballot{N: int(b.N), Leader: int(b.Leader)} }

// Table converts a table by slot.
func Table[T, V any](s *paxos.Slots[T], value func(T) V) model.Table[V] {
	t := make(model.Table[V], 0, s.Len())
	for slot, v := range s.All() {
		t = append(t, model.Entry[V]{Slot: int(slot), Value: value(v)})
	}
	return t
}

// Voters converts the voters: for each node, its disks, and the slot from which each may vote.
func Voters(voters paxos.Voters) (t model.Voters) {
	for _, v := range voters {
		if len(t) == 0 || t.Last() != int(v.Address) {
			t = append(t, model.Entry[[]model.Voter]{Slot: int(v.Address)})
		}
		disks := &t[len(t)-1].Value
		*disks = append(*disks, model.Voter{Disk: int(v.Disk), From: int(v.From)})
	}
	return t
}

// SeedDisks converts the disk of each node that a Seed, the role that creates a cluster, has
// collected.
func SeedDisks(voters paxos.Voters) (t model.Table[int]) {
	for _, v := range voters {
		t = append(t, model.Entry[int]{Slot: int(v.Address), Value: int(v.Disk)})
	}
	return t
}

// Sessions converts sessions, without their outputs. It sorts them again, because the model's
// client IDs are signed.
func Sessions(sessions paxos.Sessions) (t model.Table[model.Session]) {
	for _, s := range sessions {
		t = append(t, model.Entry[model.Session]{Slot: int(s.ClientID),
			Value: model.Session{Seq: int(s.Seq), Slot: int(s.Slot)}})
	}
	slices.SortFunc(t, func(a, b model.Entry[model.Session]) int { return cmp.Compare(a.Slot, b.Slot) })
	return t
}

// Told converts the responses to a read: each Acceptor has told from which slot on it has no votes.
func Told(told []paxos.Open) (t model.Table[model.Unused]) {
	for _, o := range told {
		t = append(t, model.Entry[model.Unused]{Slot: int(o.From),
			Value: model.Unused{Slot: int(o.Slot), Disk: int(o.Disk)}})
	}
	return t
}

// Proposal converts a proposal, with the command's input.
func Proposal(p paxos.Proposal) model.Proposal {
	return model.Proposal{Caller: int(p.Caller), ClientID: int(p.ClientID), Seq: int(p.Seq),
		Disk: int(p.Disk), Input: p.Input}
}

// Projection converts values of which the specification keeps only a part.
type Projection struct {
	Proposal func(paxos.Proposal) model.Proposal
	State    func(paxos.State) model.MachineState
}

// Vote converts a vote.
func (p *Projection) Vote(v paxos.Vote) model.Vote {
	return model.Vote{BallotNum: Ballot(v.BallotNum), Proposal: p.Proposal(v.Proposal)}
}
