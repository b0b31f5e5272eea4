package paxos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// leaderOfThree returns N1, which leads.
func leaderOfThree(t *testing.T) *Node {
	n := voter(config(3), 1, Durable{})
	n.Campaign(&Out{})
	receive(t, n, 2, Promise{BallotNum: Ballot{1, 1}})
	receive(t, n, 3, Promise{BallotNum: Ballot{1, 1}})
	require.True(t, n.Leader.Leads())
	return n
}

// fillAfter fires the GapTimeout among the alarms, if there is one, and returns its messages.
func fillAfter(n *Node, alarms []Alarm) []Envelope {
	var out Out
	if timer := (Timer{n.Replica.ID(), GapTimeout}); slices.Contains(alarms, Alarm{Timer: timer}) {
		n.Fire(timer, &out)
	}
	return out.Messages
}

func fillAfterCatchupTimeout(n *Node) []Envelope {
	var out Out
	n.Fire(Timer{n.Replica.ID(), CatchupTimeout}, &out)
	return fillAfter(n, out.Alarms)
}

func TestLeaderFillsAnyGapOneBatchAtATime(t *testing.T) {
	n := leaderOfThree(t)
	receive(t, n, 2, Propose{1 << 60, red})
	require.Empty(t, fillAfterCatchupTimeout(n), "earlier proposals may be on their way")

	batch := fillAfterCatchupTimeout(n)
	for range 3 {
		require.Len(t, batch, CatchupBatch)
		for _, e := range batch {
			receive(t, n, 1, e.Message)
		}
		require.Empty(t, fillAfterCatchupTimeout(n))
		require.Equal(t, CatchupBatch+1, n.Leader.Commanders.Len())

		for range CatchupBatch {
			batch = fillAfter(n, receive(t, n, 1, Decision{Slot: n.Replica.Slot}).Alarms)
		}
	}
}

func TestFollowerShowsWhereAGapEnds(t *testing.T) {
	for _, end := range []Slot{2, 40} {
		reader := voter(config(3), 2, Durable{BallotNum: Ballot{1, 3}})
		reader.Read(1, &Out{})
		receive(t, reader, 3, Told{Number: 1, Slot: end, Disk: 3})
		require.Empty(t, fillAfterCatchupTimeout(reader))
		require.Equal(t, []Envelope{{1, 2, 3, Propose{Slot: end}}}, fillAfterCatchupTimeout(reader))

		receive(t, reader, 3, Active{Ballot{1, 3}, end})
		require.Empty(t, fillAfterCatchupTimeout(reader), "it only lags")
	}
}

// Otherwise an idle cluster with a broken link would decide no-ops forever.
func TestRelayWaitsOnlyBelowANoop(t *testing.T) {
	relay := voter(config(3), 3, Durable{BallotNum: Ballot{1, 1}})
	receive(t, relay, 2, Propose{Slot: 1})
	require.False(t, relay.Replica.awaitsDecision())
	receive(t, relay, 2, Propose{Slot: 40})
	require.Empty(t, fillAfterCatchupTimeout(relay))
	require.Equal(t, []Envelope{{1, 3, 1, Propose{Slot: 39}}}, fillAfterCatchupTimeout(relay))
}
