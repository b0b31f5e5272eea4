package member

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// testNode returns N1 of a cluster of three, in which each member's disk has its number.
func testNode() *paxos.Node {
	config := &paxos.Config{Members: threeMembers.List(), NewMachine: newLedger}
	voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}}
	return paxos.NewNode(config, 1, paxos.Durable{Disk: 1, Slot: 1, First: 1,
		State: paxos.State{Machine: newLedger().Snapshot(), Voters: voters}}, false, &paxos.Out{})
}

func deliver(t *testing.T, node *paxos.Node, from paxos.Address, m paxos.Message) {
	require.NoError(t, node.Receive(paxos.Envelope{From: from, To: 1, Message: m}, &paxos.Out{}))
}

// elect makes a testNode the leader.
func elect(t *testing.T, node *paxos.Node) {
	node.Fire(paxos.Timer{Role: node.Replica.ID(), Kind: paxos.ElectionTimeout}, &paxos.Out{})
	ballot := node.Leader.BallotNum
	deliver(t, node, 1, paxos.Prepare{BallotNum: ballot, Slot: 1})
	deliver(t, node, 1, paxos.Promise{BallotNum: ballot, Disk: 1})
	deliver(t, node, 2, paxos.Promise{BallotNum: ballot, Disk: 2})
	node.Replica.Leader = 1
	require.True(t, isLeading(node))
}

// A slow election ends long after its first promises, which therefore prove no recent contact.
func TestEvidenceOfAnElectionDatesFromItsStart(t *testing.T) {
	node, out := testNode(), paxos.Out{}
	ctx := testContext()
	tracker := &leaderTracker{nodeContext: ctx, peers: &peerMonitor{nodeContext: ctx}}
	receive := func(from paxos.Address, m paxos.Message) {
		deliver(t, node, from, m)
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

// The node's own Acceptor ignores a Prepare for a slot that has been executed meanwhile. In an idle
// cluster no Accept follows, so its ballot stays below the leader's.
func TestLeaderThatWonWithoutItsOwnPromiseLeads(t *testing.T) {
	node, ctx := testNode(), testContext()
	tracker := &leaderTracker{nodeContext: ctx, peers: &peerMonitor{nodeContext: ctx}}
	require.True(t, node.Fire(paxos.Timer{Role: node.Replica.ID(), Kind: paxos.ElectionTimeout}, &paxos.Out{}))
	ballot := node.Leader.BallotNum
	deliver(t, node, 2, paxos.Promise{BallotNum: ballot, Disk: 2})
	deliver(t, node, 3, paxos.Promise{BallotNum: ballot, Disk: 3})
	tracker.checkQuorum(node, true)
	require.True(t, tracker.leads())

	node.Acceptor.BallotNum = paxos.Ballot{N: ballot.N + 1, Leader: 2}
	tracker.checkQuorum(node, true)
	require.False(t, tracker.leads())
}

func TestLossOfTheLeaderNamesItsCause(t *testing.T) {
	tracker := &leaderTracker{nodeContext: testContext(), confirmed: 1}
	require.Equal(t, "no contact with a majority", tracker.describeLoss())
	tracker.confirmed = 2
	require.Equal(t, "no heartbeat from N2", tracker.describeLoss())
}

func hearHeartbeat(t *testing.T, tracker *leaderTracker, node *paxos.Node, b paxos.Ballot) {
	m := paxos.Active{BallotNum: b, Slot: node.Replica.Slot}
	deliver(t, node, b.Leader, m)
	tracker.observeMessage(node, b.Leader, m)
	tracker.checkQuorum(node, true)
}

func TestLeaderChangesAndLossesAreCountedAndLoggedOnce(t *testing.T) {
	var log strings.Builder
	node, tracker := testNode(), &leaderTracker{nodeContext: testContext()}
	tracker.log = slog.New(slog.NewTextHandler(&log, nil))
	for i, leader := range []paxos.Address{2, 2, 3} {
		for range 2 {
			hearHeartbeat(t, tracker, node, paxos.Ballot{N: uint64(1 + i), Leader: leader})
		}
		require.True(t, tracker.isCaughtUp())
		for _, want := range []paxos.Address{leader, 0, 0} {
			tracker.now = tracker.now.Add(contactTimeout / 2)
			tracker.checkQuorum(node, true)
			require.Equal(t, want, tracker.confirmedLeader())
		}
	}
	require.EqualValues(t, 1, tracker.changes)
	require.Equal(t, 3, strings.Count(log.String(), "leader changed"))
	require.Equal(t, 3, strings.Count(log.String(), "no leader"))
}

func TestCommandsAreResentWhenAPresumedLeaderBeginsToLead(t *testing.T) {
	node, tracker := testNode(), &leaderTracker{nodeContext: testContext()}
	node.Replica.Leader = 2
	tracker.observeTimeout(node.Replica)
	require.True(t, tracker.update(node))
	require.False(t, tracker.update(node))
	deliver(t, node, 2, paxos.Prepare{BallotNum: paxos.Ballot{N: 1, Leader: 2}, Slot: 1})
	require.True(t, tracker.update(node))
	require.False(t, tracker.update(node))

	node.Replica.Leader = 3
	tracker.observeTimeout(node.Replica)
	require.True(t, tracker.update(node))
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 2, Leader: 3})
	require.True(t, tracker.update(node))
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 3, Leader: 3})
	require.False(t, tracker.update(node), "a leader that it has heard from keeps its commands")
}

func TestMemberIsCaughtUpIfNobodyHasLedForAWhile(t *testing.T) {
	node, tracker := testNode(), &leaderTracker{nodeContext: testContext()}
	require.False(t, tracker.isCaughtUp())
	for _, want := range []bool{false, false, true} {
		tracker.checkQuorum(node, true)
		require.Equal(t, want, tracker.isCaughtUp())
		tracker.now = tracker.now.Add(contactTimeout)
	}
}
