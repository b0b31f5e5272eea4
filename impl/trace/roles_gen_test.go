// Code generated from the roles in impl/paxos by go generate; DO NOT EDIT.

package trace

import (
	"multipaxos/impl/paxos"
)

type acceptorDelta struct {
	BallotNum *paxos.Ballot           `json:"ballot_num,omitempty"`
	Accepted  *slotsDelta[paxos.Vote] `json:"accepted,omitempty"`
	First     *paxos.Slot             `json:"first,omitempty"`
	Decided   *paxos.Slot             `json:"decided,omitempty"`
}

type replicaDelta struct {
	Slot      *paxos.Slot                               `json:"slot,omitempty"`
	NextSlot  *paxos.Slot                               `json:"next_slot,omitempty"`
	Proposals *slotsDelta[paxos.Proposal]               `json:"proposals,omitempty"`
	Decisions *slotsDelta[paxos.Proposal]               `json:"decisions,omitempty"`
	First     *paxos.Slot                               `json:"first,omitempty"`
	Sessions  *listDelta[paxos.ClientID, paxos.Session] `json:"sessions,omitempty"`
	Voters    *listDelta[voterKey, paxos.Voter]         `json:"voters,omitempty"`
	Leader    *paxos.Address                            `json:"leader,omitempty"`
	Reading   *uint64                                   `json:"reading,omitempty"`
	Told      *listDelta[paxos.Address, paxos.Open]     `json:"told,omitempty"`
}

type leaderDelta struct {
	BallotNum *paxos.Ballot               `json:"ballot_num,omitempty"`
	Active    *bool                       `json:"active,omitempty"`
	Proposals *slotsDelta[paxos.Proposal] `json:"proposals,omitempty"`
}

type scoutDelta struct {
	BallotNum         *paxos.Ballot           `json:"ballot_num,omitempty"`
	Promised          *addresses              `json:"promised,omitempty"`
	AcceptedProposals *slotsDelta[paxos.Vote] `json:"accepted_proposals,omitempty"`
}

type commanderJSON struct {
	BallotNum paxos.Ballot   `json:"ballot_num"`
	Slot      paxos.Slot     `json:"slot"`
	Proposal  paxos.Proposal `json:"proposal"`
	Accepted  addresses      `json:"accepted"`
}

type bootstrapDelta struct {
	Peer      *paxos.Address              `json:"peer,omitempty"`
	Decisions *slotsDelta[paxos.Proposal] `json:"decisions,omitempty"`
}

type seedDelta struct {
	Disks *listDelta[paxos.Address, paxos.Voter] `json:"disks,omitempty"`
}
