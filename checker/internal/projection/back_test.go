package projection

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

func TestMessageRoundTrip(t *testing.T) {
	ballot := paxos.Ballot{N: 7, Leader: 2}
	proposal := paxos.Proposal{Caller: 3, ClientID: 4, Seq: 5, Input: "six", Disk: 8}
	var votes paxos.Slots[paxos.Vote]
	var decisions paxos.Slots[paxos.Proposal]
	for slot := range paxos.Slot(3) {
		votes.Put(2*slot+1, paxos.Vote{BallotNum: ballot, Proposal: proposal})
		decisions.Put(2*slot+1, proposal)
	}
	p := Projection{Proposal: Proposal, State: func(paxos.State) (s model.MachineState) { return s }}
	for _, m := range []paxos.Message{
		paxos.Propose{Slot: 9, Proposal: proposal},
		paxos.Prepare{BallotNum: ballot, Slot: 9},
		paxos.Promise{BallotNum: ballot, Disk: 8, AcceptedProposals: votes},
		paxos.Accept{Slot: 9, BallotNum: ballot, Proposal: proposal},
		paxos.Accepted{Slot: 9, BallotNum: ballot, Disk: 8},
		paxos.Preempted{Slot: 9, PreemptedBy: ballot},
		paxos.Decision{Slot: 9, Proposal: proposal},
		paxos.Active{BallotNum: ballot, Slot: 9},
		paxos.Join{Disk: 8},
		paxos.Ask{Number: 6},
		paxos.Told{Number: 6, Slot: 9, Disk: 8},
		paxos.Welcome{Slot: 9, Decisions: decisions},
	} {
		var x model.Message
		p.Message(&x, m)
		require.Equal(t, m, MessageOf(&x), "%T", m)
	}
}

func TestVotersRoundTrip(t *testing.T) {
	voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 1, Disk: 4, From: 7}, {Address: 2},
		{Address: 3, Disk: 3, From: 5}, {Address: 3, From: 9}}
	votes := Voters(voters)
	require.Equal(t, model.Voters{{Slot: 1, Value: []model.Voter{{Disk: 1}, {Disk: 4, From: 7}}}, {Slot: 2,
		Value: []model.Voter{model.NoDisk}}, {Slot: 3, Value: []model.Voter{{Disk: 3, From: 5}, {From: 9}}}}, votes)
	require.Equal(t, voters, VotersOf(votes))
}

func TestStrictRejectsWrongInputAndUnsyncedVote(t *testing.T) {
	p := NewStrict()
	named := paxos.Proposal{Caller: 1, ClientID: 1, Seq: 2, Input: Input(1, 2)}
	require.Equal(t, model.Proposal{Caller: 1, ClientID: 1, Seq: 2}, p.Projection.Proposal(named))
	require.NoError(t, p.Wrong)
	named.Input = "c1#3"
	p.Projection.Proposal(named)
	require.ErrorContains(t, p.Wrong, `unexpected input "c1#3"`)

	n := &paxos.Node{Self: 1, Acceptor: &paxos.Acceptor{First: 1}}
	require.NoError(t, DurableAgrees(n, &paxos.Durable{First: 1}))
	n.Acceptor.Accepted.Put(1, paxos.Vote{BallotNum: paxos.Ballot{N: 1, Leader: 1}})
	require.ErrorContains(t, DurableAgrees(n, &paxos.Durable{First: 1}), "DurableAgrees: the Acceptor of N1")
}
