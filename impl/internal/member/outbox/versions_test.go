package outbox

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestPeerGetsExactlyTheMessagesThatItCanDecode(t *testing.T) {
	accept, acceptor := membertest.AcceptOfSize(5, 1000), &paxos.Acceptor{}
	acceptor.Accepted.Put(5, paxos.Vote{Proposal: accept.Proposal})
	for version, isCurrent := range map[int]bool{peermsg.OldestVersion: false, peermsg.Version: true} {
		l := newLink(t, version)
		require.Len(t, l.turn(paxos.Active{}, accept).urgent, 1)
		require.Equal(t, isCurrent, len(l.turn(paxos.Ask{Number: 1}).urgent) > 0)
		require.Equal(t, isCurrent, l.SendIfSupported(2, peermsg.Ping{}))
		require.Equal(t, isCurrent, len(l.turn().urgent) > 0)
		l.SendMessage(2, paxos.Decision{Slot: 5, Proposal: accept.Proposal}, acceptor)
		require.Equal(t, isCurrent, l.turn().data()[0].Message == peermsg.VoteDecided{Slot: 5})
	}
}

// An older binary is presumed alive, so a peer that was never heard must not pass for one.
func TestVersionIsUnknownUntilThePeerOrTheNetworkTellsIt(t *testing.T) {
	require.True(t, newLink(t, peermsg.Version).KnowsVersion(2))
	for _, part := range []peermsg.Part{
		{From: 2, Stamp: testStamp, Message: &peermsg.Greeting{}}, {From: 2, Paxos: paxos.Active{}},
	} {
		o := New(membertest.Env(), Config{Network: struct{ Network }{}})
		require.False(t, o.KnowsVersion(2))
		o.ObserveVersion(&part)
		require.True(t, o.KnowsVersion(2))
	}
}

func TestLinkCountsAsBrokenOnlyIfTheNetworkSaysSo(t *testing.T) {
	for network, want := range map[Network]struct{ isDown, counts bool }{
		&membertest.Network{}: {}, &linksNetwork{}: {false, true}, &linksNetwork{down: true}: {true, true},
	} {
		o := New(membertest.Env(), Config{Network: network})
		require.Equal(t, want.isDown, o.IsDisconnected(2))
		_, counts := o.BulkReceived(2)
		require.Equal(t, want.counts, counts)
	}
}

func TestEstimateForAnOlderPeerDoesNotHoldBackANeededCopy(t *testing.T) {
	l := newLink(t, peermsg.OldestVersion)
	require.Zero(t, l.DrainedAt(2), "nothing is known of its link")
	large := paxos.Propose{Slot: 1, Proposal: membertest.AcceptOfSize(1, 100_000).Proposal}
	l.turn(large)
	for range 2 {
		require.NotEmpty(t, l.turn(membertest.AcceptOfSize(2, 1)).bulk)
		require.Equal(t, 1, l.turn(membertest.AcceptOfSize(3, testMaxFrame)).tooLarge)
	}
	l.refusals = 1
	l.turn(paxos.Active{})
	require.NotEmpty(t, l.turn(large).bulk, "the connection was lost")

	l.wait(time.Hour)
	_, inFlight := l.RequestSentAt(2)
	require.False(t, inFlight)
}
