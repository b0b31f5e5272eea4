package member

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/leader"
	"multipaxos/internal/member/peers"
)

// testNode returns N1 of a cluster of three, in which each member's disk has its number.
func testNode() *paxos.Node {
	config := &paxos.Config{Members: threeMembers.List(), NewMachine: newLedger}
	voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}}
	return paxos.NewNode(config, 1, paxos.Durable{Disk: 1, Slot: 1, First: 1,
		State: paxos.State{Machine: newLedger().Snapshot(), Voters: voters}}, false, &paxos.Out{})
}

func deliver(t *testing.T, node *paxos.Node, from paxos.NodeID, m paxos.Message) {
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
	require.True(t, base.IsLeading(node))
}

// A slow election ends long after its first promises, which therefore prove no recent contact.
func TestEvidenceOfAnElectionDatesFromItsStart(t *testing.T) {
	node, out := testNode(), paxos.Out{}
	env := testContext()
	tracker := &leader.Tracker{env: env, peers: &peers.Monitor{env: env}}
	receive := func(from paxos.NodeID, m paxos.Message) {
		deliver(t, node, from, m)
		tracker.CheckQuorum(node, true)
	}

	require.True(t, node.Fire(paxos.Timer{Role: node.Replica.ID(), Kind: paxos.ElectionTimeout}, &out))
	began, ballot := env.Now, node.Leader.BallotNum
	receive(1, paxos.Prepare{BallotNum: ballot, Slot: 1})
	receive(2, paxos.Promise{BallotNum: ballot, Disk: 2})
	env.Now = began.Add(paxos.LeaderTimeout)
	receive(1, paxos.Promise{BallotNum: ballot, Disk: 1})
	require.True(t, tracker.Leads())
	require.Equal(t, began.Add(base.ContactTimeout), tracker.leadsUntil)
}

// The node's own Acceptor ignores a Prepare for a slot that has been executed meanwhile. In an idle
// cluster no Accept follows, so its ballot stays below the leader's.
func TestLeaderThatWonWithoutItsOwnPromiseLeads(t *testing.T) {
	node, env := testNode(), testContext()
	tracker := &leader.Tracker{env: env, peers: &peers.Monitor{env: env}}
	require.True(t, node.Fire(paxos.Timer{Role: node.Replica.ID(), Kind: paxos.ElectionTimeout}, &paxos.Out{}))
	ballot := node.Leader.BallotNum
	deliver(t, node, 2, paxos.Promise{BallotNum: ballot, Disk: 2})
	deliver(t, node, 3, paxos.Promise{BallotNum: ballot, Disk: 3})
	tracker.CheckQuorum(node, true)
	require.True(t, tracker.Leads())

	node.Acceptor.BallotNum = paxos.Ballot{N: ballot.N + 1, Leader: 2}
	tracker.CheckQuorum(node, true)
	require.False(t, tracker.Leads())
}

func TestLossOfTheLeaderNamesItsCause(t *testing.T) {
	tracker := &leader.Tracker{env: testContext(), confirmed: 1}
	require.Equal(t, "no contact with a majority", tracker.describeLoss())
	tracker.confirmed = 2
	require.Equal(t, "no heartbeat from N2", tracker.describeLoss())
}

func hearHeartbeat(t *testing.T, tracker *leader.Tracker, node *paxos.Node, b paxos.Ballot) {
	m := paxos.Active{BallotNum: b, Slot: node.Replica.Slot}
	deliver(t, node, b.Leader, m)
	tracker.ObserveMessage(node, b.Leader, m)
	tracker.CheckQuorum(node, true)
}

func TestLeaderChangesAndLossesAreCountedAndLoggedOnce(t *testing.T) {
	var log strings.Builder
	node, tracker := testNode(), &leader.Tracker{env: testContext()}
	tracker.env.Log = slog.New(slog.NewTextHandler(&log, nil))
	for i, leader := range []paxos.NodeID{2, 2, 3} {
		for range 2 {
			hearHeartbeat(t, tracker, node, paxos.Ballot{N: uint64(1 + i), Leader: leader})
		}
		require.True(t, tracker.IsCaughtUp())
		for _, want := range []paxos.NodeID{leader, 0, 0} {
			tracker.env.Now = tracker.env.Now.Add(base.ContactTimeout / 2)
			tracker.CheckQuorum(node, true)
			require.Equal(t, want, tracker.Confirmed())
		}
	}
	require.EqualValues(t, 1, tracker.changes)
	require.Equal(t, 3, strings.Count(log.String(), "leader changed"))
	require.Equal(t, 3, strings.Count(log.String(), "no leader"))
}

func TestCommandsAreResentWhenAPresumedLeaderBeginsToLead(t *testing.T) {
	node, tracker := testNode(), &leader.Tracker{env: testContext()}
	node.Replica.Leader = 2
	tracker.ObserveTimeout(node.Replica)
	require.True(t, tracker.Update(node))
	require.False(t, tracker.Update(node))
	deliver(t, node, 2, paxos.Prepare{BallotNum: paxos.Ballot{N: 1, Leader: 2}, Slot: 1})
	require.True(t, tracker.Update(node))
	require.False(t, tracker.Update(node))

	node.Replica.Leader = 3
	tracker.ObserveTimeout(node.Replica)
	require.True(t, tracker.Update(node))
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 2, Leader: 3})
	require.True(t, tracker.Update(node))
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 3, Leader: 3})
	require.False(t, tracker.Update(node), "a leader that it has heard from keeps its commands")
}

func TestMemberIsCaughtUpIfNobodyHasLedForAWhile(t *testing.T) {
	node, tracker := testNode(), &leader.Tracker{env: testContext()}
	require.False(t, tracker.IsCaughtUp())
	for _, want := range []bool{false, false, true} {
		tracker.CheckQuorum(node, true)
		require.Equal(t, want, tracker.IsCaughtUp())
		tracker.env.Now = tracker.env.Now.Add(base.ContactTimeout)
	}
}
