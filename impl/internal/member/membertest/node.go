package membertest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// ThreeMembers are the members of a Node's cluster.
var ThreeMembers = paxos.AddressesOf(1, 2, 3)

// Node returns N1 of a cluster of three, in which each member's disk has its number.
func Node() *base.Node {
	config := &paxos.Config{Members: ThreeMembers.List(), NewMachine: NewLedger}
	voters := paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}}
	return (*base.Node)(paxos.NewNode(config, 1, paxos.Durable{Disk: 1, Slot: 1, First: 1,
		State: paxos.State{Machine: NewLedger().Snapshot(), Voters: voters}}, false, &paxos.Out{}))
}

// Steps returns a Node with the methods that take steps, which a test needs in place of a stepper.
func Steps(node *base.Node) *paxos.Node { return (*paxos.Node)(node) }

// Deliver steps a Node with a message, and discards the effects.
func Deliver(t testing.TB, node *base.Node, from paxos.NodeID, m paxos.Message) {
	t.Helper()
	require.NoError(t, Steps(node).Receive(paxos.Envelope{From: from, To: 1, Message: m}, &paxos.Out{}))
}

// Elect makes a Node the leader.
func Elect(t testing.TB, node *base.Node) {
	t.Helper()
	Steps(node).Fire(paxos.Timer{Role: node.Replica.ID(), Kind: paxos.ElectionTimeout}, &paxos.Out{})
	ballot := node.Leader.BallotNum
	Deliver(t, node, 1, paxos.Prepare{BallotNum: ballot, Slot: 1})
	Deliver(t, node, 1, paxos.Promise{BallotNum: ballot, Disk: 1})
	Deliver(t, node, 2, paxos.Promise{BallotNum: ballot, Disk: 2})
	node.Replica.Leader = 1
	require.True(t, base.IsLeading(node))
}
