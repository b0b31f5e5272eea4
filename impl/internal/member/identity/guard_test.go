package identity

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

const testConfig paxos.ConfigID = 7

func newTestGuard() *Guard { return NewGuard(membertest.Env(), testConfig, func(peermsg.Stamp) {}) }

func stampOf(state peermsg.StampState, value uint64) peermsg.Stamp {
	return peermsg.Stamp{State: state, Config: testConfig, Value: value}
}

// These cases need a peer whose data directory has session protocol 1.
func TestIdentityGuardWithoutClusterID(t *testing.T) {
	g, node, machine := newTestGuard(), membertest.Node(), batch.New(membertest.NewLedger())
	require.NoError(t, machine.Bootstrap(1, 0, nil))
	g.ObserveState(node, machine)
	ours, theirs := node.Replica.Voters, paxos.Voters{{Address: 1, Disk: 77}, {Address: 2, Disk: 78}}
	welcome := func(v paxos.Voters) paxos.Welcome { return paxos.Welcome{Slot: 9, State: paxos.State{Voters: v}} }
	for _, test := range []struct {
		in       peermsg.Part
		admitted bool
	}{
		{peermsg.Part{Stamp: stampOf(peermsg.StampWithoutID, 0), Paxos: welcome(ours)}, true},
		{peermsg.Part{Stamp: stampOf(peermsg.StampWithoutID, 0), Paxos: welcome(theirs)}, false},
		{peermsg.Part{Stamp: stampOf(peermsg.StampWithoutID, uint64(ours.DiskOf(2)))}, true},
		{peermsg.Part{Stamp: stampOf(peermsg.StampWithoutID, 0)}, true},
		{peermsg.Part{Stamp: stampOf(peermsg.StampWithoutID, 78)}, false},
	} {
		test.in.From = 2
		require.Equal(t, test.admitted, !g.Withholds(&test.in, node.Replica), "%+v", test.in)
	}
}

func TestEmptyNodeTakesStateFromOneClusterOnly(t *testing.T) {
	g := newTestGuard()
	first := peermsg.Part{From: 2, Paxos: paxos.Decision{Slot: 1}, Stamp: stampOf(peermsg.StampWithID, 1)}
	second := peermsg.Part{From: 3, Paxos: paxos.Welcome{Slot: 1}, Stamp: stampOf(peermsg.StampWithID, 2)}
	require.False(t, g.Withholds(&second, nil))
	g.CommitTo(&first)
	require.True(t, g.Withholds(&second, nil))
}
