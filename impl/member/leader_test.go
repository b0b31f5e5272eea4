package member

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// A slow election ends long after its first promises, which therefore prove no recent contact.
func TestEvidenceOfAnElectionDatesFromItsStart(t *testing.T) {
	config := &paxos.Config{Members: []paxos.Address{1, 2, 3}, NewMachine: newLedger}
	voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}}
	var out paxos.Out
	node := paxos.NewNode(config, 1, paxos.Durable{Disk: 1, Slot: 1, First: 1,
		State: paxos.State{Machine: newLedger().Snapshot(), Voters: voters}}, false, &out)
	ctx := testContext()
	tracker := &leaderTracker{nodeContext: ctx, peers: &peerMonitor{nodeContext: ctx}}
	receive := func(from paxos.Address, m paxos.Message) {
		require.NoError(t, node.Receive(paxos.Envelope{From: from, To: 1, Message: m}, &out))
		tracker.checkQuorum(node, true)
	}

	require.True(t, node.Fire(paxos.Timer{Role: node.Replica.ID(), Kind: paxos.ElectionTimeout}, &out))
	began, ballot := ctx.now, node.Leader.BallotNum
	receive(1, paxos.Prepare{BallotNum: ballot, Slot: 1})
	receive(2, paxos.Promise{BallotNum: ballot, Disk: 2})
	ctx.now = began.Add(paxos.LeaderTimeout)
	receive(1, paxos.Promise{BallotNum: ballot, Disk: 1})
	require.True(t, tracker.leads())
	require.Equal(t, began.Add(contactTimeout), tracker.leadsUntil)
}

func TestLossOfTheLeaderNamesItsCause(t *testing.T) {
	tracker := &leaderTracker{nodeContext: testContext(), confirmed: 1}
	require.Equal(t, "no contact with a majority", tracker.describeLoss())
	tracker.confirmed = 2
	require.Equal(t, "no heartbeat from N2", tracker.describeLoss())
}
