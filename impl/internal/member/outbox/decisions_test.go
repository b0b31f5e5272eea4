package outbox

import (
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A Decision is abbreviated only if the proposal that the peer was sent is the decided one, and the
// peer expands it only from that very vote.
func TestAbbreviatedDecisions(t *testing.T) {
	large := paxos.Proposal{Caller: 1, ClientID: 7, Seq: 1, Input: strings.Repeat("x", 2*base.LargeMessage)}
	other := large
	other.ClientID = 8
	ballot, later := paxos.Ballot{N: 1, Leader: 1}, paxos.Ballot{N: 2, Leader: 2}
	accept := paxos.Accept{Slot: 5, BallotNum: ballot, Proposal: large}
	decision := paxos.Decision{Slot: 5, Proposal: large}
	acceptor := &paxos.Acceptor{}
	acceptor.Accepted.Put(5, paxos.Vote{BallotNum: ballot, Proposal: large})
	o, network := newTestOutbox()

	id := peermsg.VoteDecided{Slot: 5, Ballot: ballot}
	abbreviates := func(to paxos.NodeID, d paxos.Decision) bool {
		drainLink(t, o, network)
		o.SendMessage(to, d, acceptor)
		return network.Drain(t, o)[0].Message == id
	}
	o.sendAccept(2, accept)
	require.False(t, abbreviates(2, paxos.Decision{Slot: 5, Proposal: other}),
		"another leader had a different proposal decided")
	require.False(t, abbreviates(3, decision), "N3 was not sent the Accept")
	o.sendAccept(2, accept)
	require.True(t, abbreviates(2, decision))
	require.False(t, abbreviates(2, decision), "a peer that asks again lacks the vote")

	for _, id := range []peermsg.VoteDecided{
		{Slot: 5, Ballot: later}, {Slot: 5, Ballot: paxos.Ballot{N: 1, Leader: 2}}, {Slot: 6, Ballot: ballot},
	} {
		_, ok := ExpandDecision(acceptor, id)
		require.False(t, ok, "%v", id)
	}
	got, ok := ExpandDecision(acceptor, id)
	require.True(t, ok)
	require.Equal(t, decision, got)
}

// Bulk frames and the others travel on separate connections, which may overtake each other.
func TestAbbreviatedDecisionFollowsItsAccept(t *testing.T) {
	for _, size := range []int{20, 2 * base.LargeMessage} {
		vote := paxos.Vote{BallotNum: paxos.Ballot{N: 1, Leader: 1},
			Proposal: paxos.Proposal{Caller: 1, ClientID: 7, Seq: 1, Input: strings.Repeat("x", size)}}
		acceptor := &paxos.Acceptor{}
		acceptor.Accepted.Put(5, vote)
		o, network := newTestOutbox()
		o.SendMessage(2, paxos.Accept{Slot: 5, BallotNum: vote.BallotNum, Proposal: vote.Proposal}, acceptor)
		o.Flush()
		o.SendMessage(2, paxos.Decision{Slot: 5, Proposal: vote.Proposal}, acceptor)
		o.Flush()
		frames := network.Bulk
		require.Len(t, frames, 2, "proposal of %d bytes", size)
		require.Less(t, len(frames[1]), 16)
	}
}

func TestDecisionIsNotSentWhileItsAbbreviationIsInFlight(t *testing.T) {
	accept := membertest.AcceptOfSize(5, base.LargeMessage)
	decision := paxos.Decision{Slot: 5, Proposal: accept.Proposal}
	acceptor := &paxos.Acceptor{}
	acceptor.Accepted.Put(5, paxos.Vote{BallotNum: accept.BallotNum, Proposal: accept.Proposal})
	o, network := newTestOutbox()
	o.SendMessage(2, accept, acceptor)
	o.SendMessage(2, decision, acceptor)
	require.Len(t, network.Drain(t, o), 2)

	o.SendMissedDecision(2, decision)
	require.Empty(t, network.Drain(t, o))

	o.env.Now = o.env.Now.Add(time.Second)
	o.MarkDrained(2, o.env.Now)
	o.SendMissedDecision(2, decision)
	require.Len(t, network.Drain(t, o), 1, "the peer has lost its vote")
}

func TestDecisionSharesItsCommandOnlyWithAnEqualVote(t *testing.T) {
	vote, acceptor := membertest.AcceptOfSize(5, 100).Proposal, &paxos.Acceptor{}
	acceptor.Accepted.Put(5, paxos.Vote{Proposal: vote})
	for _, size := range []int{100, 101} {
		d := paxos.Decision{Slot: 5, Proposal: membertest.AcceptOfSize(5, size).Proposal}
		got := InternDecision(acceptor, d).(paxos.Decision)
		require.Equal(t, d, got)
		require.Equal(t, size == 100, unsafe.StringData(got.Proposal.Input) == unsafe.StringData(vote.Input))
	}
}

func TestNodeWithoutTheVoteInventsNoDecision(t *testing.T) {
	for _, acceptor := range []*paxos.Acceptor{nil, {}} {
		_, ok := ExpandDecision(acceptor, peermsg.VoteDecided{Slot: 5})
		require.False(t, ok)
		for _, m := range []paxos.Message{paxos.Active{}, paxos.Decision{Slot: 5}} {
			require.Equal(t, m, InternDecision(acceptor, m))
		}
	}
}
