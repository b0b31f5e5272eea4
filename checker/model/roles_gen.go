// Code generated from the roles in impl/paxos by go generate; DO NOT EDIT.

package model

import (
	"fmt"
	"slices"
)

// Acceptor is the state of the role that impl/paxos/acceptor.go declares.
type Acceptor struct {
	Running bool
	// BallotNum is the highest ballot promised.
	BallotNum Ballot
	// Accepted holds the latest vote in each slot from First on.
	Accepted Table[Vote]
	// First is the lowest slot retained; a checkpoint covers the rest.
	First int
	// Decided is a slot below which Accepted holds the decided values.
	Decided int
}

// Replica is the state of the role that impl/paxos/replica.go declares.
type Replica struct {
	Running bool
	// Slot is the first unexecuted slot.
	Slot int
	// NextSlot is above all slots that it knows or awaits.
	NextSlot int
	// Proposals are its own proposals for undecided slots.
	Proposals Table[Proposal]
	// Decisions are the known decisions, from First on.
	Decisions Table[Proposal]
	// First is the lowest slot whose decision is retained; see checkpoint.go.
	First int
	// Leader gets its proposals: the presumed leader, or a relay; see route.go.
	Leader Address
	// Reading is the number of the read in flight, or 0; see read.go.
	Reading int
	// Told holds the responses to that read, sorted by node.
	Told Table[Unused]
	// Checkpoint is the slot of the last checkpoint.
	Checkpoint int
	MachineState
}

// Leader is the state of the role that impl/paxos/leader.go declares.
type Leader struct {
	Running bool
	// BallotNum is the current ballot, or the next one to try.
	BallotNum Ballot
	// Active is set once a quorum has promised BallotNum.
	Active bool
	// Proposals await a decision: in flight if active, otherwise queued.
	Proposals Table[Proposal]
}

// Scout is the state of the role that impl/paxos/scout.go declares.
type Scout struct {
	Running   bool
	BallotNum Ballot
	// Promised is the set of Acceptors that have promised.
	Promised Nodes
	// AcceptedProposals is their highest vote in each slot.
	AcceptedProposals Table[Vote]
}

// Commander is the state of the role that impl/paxos/commander.go declares.
type Commander struct {
	BallotNum Ballot
	Slot      int
	Proposal  Proposal
	// Accepted is the set of Acceptors that have voted.
	Accepted Nodes
}

// Bootstrap is the state of the role that impl/paxos/bootstrap.go declares.
type Bootstrap struct {
	Running bool
	// Peer is the member that was asked last.
	Peer Address
	// Decisions are those that arrived before the Welcome.
	Decisions Table[Proposal]
}

// Seed is the state of the role that impl/paxos/seed.go declares.
type Seed struct {
	Running bool
	// Disks are those of the members that have asked, and its own.
	Disks Table[int]
}

func (r Acceptor) encode(b []byte) []byte {
	b = appendBool(b, r.Running)
	b = r.BallotNum.encode(b)
	b = appendTable(b, r.Accepted, Vote.encode)
	b = appendNumber(b, r.First)
	b = appendNumber(b, r.Decided)
	return b
}

func (p printer) acceptorFields(r Acceptor) []field {
	return []field{
		{"ballotNum", p.ballot(r.BallotNum)},
		{"accepted", formatTable(r.Accepted, p.vote)},
		{"first", fmt.Sprint(r.First)},
		{"decided", fmt.Sprint(r.Decided)},
	}
}

func (to Renaming) acceptor(r Acceptor) Acceptor {
	r.Accepted = mapValues(r.Accepted, to.vote)
	return r
}

func (r Acceptor) clipped() Acceptor {
	r.Accepted = slices.Clip(r.Accepted)
	return r
}

func (r Replica) encode(b []byte) []byte {
	b = appendBool(b, r.Running)
	b = appendNumber(b, r.Slot)
	b = appendNumber(b, r.NextSlot)
	b = appendTable(b, r.Proposals, Proposal.encode)
	b = appendTable(b, r.Decisions, Proposal.encode)
	b = appendNumber(b, r.First)
	b = appendNumber(b, r.Leader)
	b = appendNumber(b, r.Reading)
	b = appendTable(b, r.Told, Unused.encode)
	b = appendNumber(b, r.Checkpoint)
	b = r.MachineState.encode(b)
	return b
}

func (p printer) replicaFields(r Replica) []field {
	return []field{
		{"slot", fmt.Sprint(r.Slot)},
		{"nextSlot", fmt.Sprint(r.NextSlot)},
		{"proposals", formatTable(r.Proposals, p.proposal)},
		{"decisions", formatTable(r.Decisions, p.proposal)},
		{"first", fmt.Sprint(r.First)},
		{"sessions", p.sessions(r.Sessions)},
		{"voters", formatVoters(r.Voters)},
		{"leader", fmt.Sprint(r.Leader)},
		{"reading", fmt.Sprint(r.Reading)},
		{"told", formatTold(r.Told)},
		{"machine", formatList(r.Machine, p.command)},
		{"checkpoint", fmt.Sprint(r.Checkpoint)},
	}
}

func (to Renaming) replica(r Replica) Replica {
	r.Proposals = mapValues(r.Proposals, to.proposal)
	r.Decisions = mapValues(r.Decisions, to.proposal)
	r.MachineState = to.state(r.MachineState)
	return r
}

func (r Replica) clipped() Replica {
	r.Proposals = slices.Clip(r.Proposals)
	r.Decisions = slices.Clip(r.Decisions)
	r.Told = slices.Clip(r.Told)
	r.MachineState = r.MachineState.clipped()
	return r
}

func (r Leader) encode(b []byte) []byte {
	b = appendBool(b, r.Running)
	b = r.BallotNum.encode(b)
	b = appendBool(b, r.Active)
	b = appendTable(b, r.Proposals, Proposal.encode)
	return b
}

func (p printer) leaderFields(r Leader) []field {
	return []field{
		{"ballotNum", p.ballot(r.BallotNum)},
		{"active", fmt.Sprint(r.Active)},
		{"proposals", formatTable(r.Proposals, p.proposal)},
	}
}

func (to Renaming) leader(r Leader) Leader {
	r.Proposals = mapValues(r.Proposals, to.proposal)
	return r
}

func (r Leader) clipped() Leader {
	r.Proposals = slices.Clip(r.Proposals)
	return r
}

func (r Scout) encode(b []byte) []byte {
	b = appendBool(b, r.Running)
	b = r.BallotNum.encode(b)
	b = appendNumber(b, int(r.Promised))
	b = appendTable(b, r.AcceptedProposals, Vote.encode)
	return b
}

func (p printer) scoutFields(r Scout) []field {
	return []field{
		{"ballotNum", p.ballot(r.BallotNum)},
		{"promised", r.Promised.String()},
		{"acceptedProposals", formatTable(r.AcceptedProposals, p.vote)},
	}
}

func (to Renaming) scout(r Scout) Scout {
	r.AcceptedProposals = mapValues(r.AcceptedProposals, to.vote)
	return r
}

func (r Scout) clipped() Scout {
	r.AcceptedProposals = slices.Clip(r.AcceptedProposals)
	return r
}

func (r Commander) encode(b []byte) []byte {
	b = r.BallotNum.encode(b)
	b = appendNumber(b, r.Slot)
	b = r.Proposal.encode(b)
	b = appendNumber(b, int(r.Accepted))
	return b
}

func (p printer) commanderFields(r Commander) []field {
	return []field{
		{"ballotNum", p.ballot(r.BallotNum)},
		{"slot", fmt.Sprint(r.Slot)},
		{"proposal", p.proposal(r.Proposal)},
		{"accepted", r.Accepted.String()},
	}
}

func (to Renaming) commander(r Commander) Commander {
	r.Proposal = to.proposal(r.Proposal)
	return r
}

func (r Bootstrap) encode(b []byte) []byte {
	b = appendBool(b, r.Running)
	b = appendNumber(b, r.Peer)
	b = appendTable(b, r.Decisions, Proposal.encode)
	return b
}

func (p printer) bootstrapFields(r Bootstrap) []field {
	return []field{
		{"peer", fmt.Sprint(r.Peer)},
		{"decisions", formatTable(r.Decisions, p.proposal)},
	}
}

func (to Renaming) bootstrap(r Bootstrap) Bootstrap {
	r.Decisions = mapValues(r.Decisions, to.proposal)
	return r
}

func (r Bootstrap) clipped() Bootstrap {
	r.Decisions = slices.Clip(r.Decisions)
	return r
}

func (r Seed) encode(b []byte) []byte {
	b = appendBool(b, r.Running)
	b = appendTable(b, r.Disks, encodeNumber)
	return b
}

func (p printer) seedFields(r Seed) []field {
	return []field{
		{"disks", formatDisks(r.Disks)},
	}
}

func (to Renaming) seed(r Seed) Seed {
	return r
}

func (r Seed) clipped() Seed {
	r.Disks = slices.Clip(r.Disks)
	return r
}
