package explore

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// A node that scouted with ballot 2 takes a step to various other states.
func TestBallotInvariants(t *testing.T) {
	with := func(n, scouted uint64, leads, scouts bool) *localState {
		b := func(n uint64) paxos.Ballot { return paxos.Ballot{N: n, Leader: 1} }
		l := &paxos.Leader{BallotNum: b(n), Active: leads}
		if scouts {
			l.Scout = &paxos.Scout{BallotNum: b(n)}
		}
		return &localState{node: &paxos.Node{Self: 1, Leader: l}, disk: paxos.Durable{Scouted: b(scouted)}}
	}
	for _, test := range []struct {
		after                *localState
		onDisk, rises, crash bool
	}{
		{with(3, 3, false, true), true, true, true},
		{with(3, 3, true, false), true, true, true},
		{with(3, 2, false, false), true, true, true},
		{with(3, 2, false, true), false, true, true},
		{with(3, 2, true, false), false, true, true},
		{with(2, 2, false, true), true, false, false}, // the same ballot again
		{with(1, 1, false, true), true, false, false},
		{with(1, 2, false, false), true, false, true}, // a crash may undo a ballot before anybody used it
	} {
		l := test.after.node.Leader
		assert.Equal(t, test.onDisk, ballotOnDisk(test.after, nil) == nil, "%+v", l)
		assert.Equal(t, test.rises, ballotsNeverFall(with(2, 2, false, false), test.after, false) == nil, "%+v", l)
		assert.Equal(t, test.crash, ballotsNeverFall(with(2, 2, false, false), test.after, true) == nil,
			"%+v, crash", l)
	}
}

// Callers and candidates are excluded from both the symmetry and the partial-order reduction.
func TestReductionsApplyOnlyToPassiveNodes(t *testing.T) {
	m := Model{Nodes: 5, Callers: []paxos.Address{1, 2}, Candidates: []paxos.Address{1, 4},
		Steps: []string{"ReceiveDecision"}}
	require.Equal(t, []paxos.Address{3, 5}, passiveNodes(m))
	safe := partialOrder(m)
	require.NotNil(t, safe)
	for n, alone := range []bool{false, false, true, false, true} {
		assert.Equal(t, alone, safe(n, "ReceiveDecision"), "N%d", n+1)
		assert.False(t, safe(n, "ReceiveAccept"), "N%d", n+1)
	}
}
