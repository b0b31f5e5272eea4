package stepper

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestAssertionsRejectWhatContradictsTheLog(t *testing.T) {
	low, promised, high := paxos.Ballot{N: 1, Leader: 2}, paxos.Ballot{N: 2, Leader: 2}, paxos.Ballot{N: 3, Leader: 1}
	a, b := paxos.Proposal{Input: "a"}, paxos.Proposal{Input: "b"}
	d := &paxos.Durable{BallotNum: promised, Scouted: low, Slot: 5, First: 3, Decided: 6}
	d.Accepted.Put(5, paxos.Vote{BallotNum: low, Proposal: a}) // decided
	d.Accepted.Put(6, paxos.Vote{BallotNum: promised, Proposal: a})
	d.Accepted.Put(4, paxos.Vote{Proposal: a}) // a decision below the checkpoint
	voted := func(slot paxos.Slot, ballot paxos.Ballot, p paxos.Proposal) paxos.Write {
		return paxos.Voted{Slot: slot, Vote: paxos.Vote{BallotNum: ballot, Proposal: p}}
	}
	for _, c := range []struct{ right, wrong paxos.Write }{
		{paxos.Promised{BallotNum: high}, paxos.Promised{BallotNum: low}},
		{paxos.Scouted{BallotNum: high}, paxos.Scouted{BallotNum: low}},
		{voted(7, promised, a), voted(7, low, a)},
		{voted(6, high, b), voted(6, promised, b)},
		{voted(4, promised, b), voted(4, low, b)},
		{voted(5, high, a), voted(5, high, b)},
		{paxos.Checkpointed{Slot: 6, First: 3}, paxos.Checkpointed{Slot: 4, First: 3}},
		{paxos.Checkpointed{Slot: 5, First: 3}, paxos.Checkpointed{Slot: 5, First: 2}},
		{paxos.Checkpointed{Slot: 6, First: 6}, paxos.Checkpointed{Slot: 6, First: 7}},
	} {
		require.NoError(t, assertWrites(d, []paxos.Write{c.right}))
		require.ErrorContains(t, assertWrites(d, []paxos.Write{c.right, c.wrong}), "contradicts the log", c.wrong)
	}
	learned := &paxos.Durable{Slot: 5}
	learned.Accepted.Put(7, paxos.Vote{Proposal: a})
	require.ErrorContains(t, assertWrites(learned, []paxos.Write{voted(7, high, b)}), "contradicts the log")

	d.Accepted.Put(3, paxos.Vote{BallotNum: high, Proposal: a}) // The log lacks its promise.
	for _, c := range []struct{ right, wrong paxos.Message }{
		{paxos.Accepted{Slot: 5, BallotNum: low}, paxos.Accepted{Slot: 3, BallotNum: high}},
		{paxos.Accepted{Slot: 5, BallotNum: low}, paxos.Accepted{Slot: 7}},
		{paxos.Prepare{BallotNum: low}, paxos.Prepare{BallotNum: high}},
		{paxos.Accept{BallotNum: low}, paxos.Accept{BallotNum: high}},
		{paxos.Promise{BallotNum: promised}, paxos.Promise{BallotNum: high}},
		{paxos.Accepted{Slot: 6, BallotNum: promised}, paxos.Accepted{Slot: 7, BallotNum: promised}},
		{paxos.Accepted{Slot: 6, BallotNum: promised}, paxos.Accepted{Slot: 5, BallotNum: promised}},
		{paxos.Told{Slot: 7}, paxos.Told{Slot: 6}},
	} {
		require.NoError(t, assertStored(d, []paxos.Envelope{{Message: c.right}}))
		err := assertStored(d, []paxos.Envelope{{Message: c.wrong}})
		require.ErrorContains(t, err, "not backed by the log", c.wrong)
	}
}
