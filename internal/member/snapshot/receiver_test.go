package snapshot

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/internal/member/membertest"
)

func TestReceiverDoesNotAskForWhatTheSnapshotCovers(t *testing.T) {
	r := NewReceiver(membertest.Env(), ReceiverConfig{})
	require.False(t, r.Covers(paxos.Join{}))
	r.HandleOffer(2, transfer.Offer{Welcome: paxos.Welcome{Slot: 12}, Size: 1})
	require.True(t, r.Covers(paxos.Join{}))
	require.True(t, r.Covers(paxos.Propose{Slot: 11}))
	require.False(t, r.Covers(paxos.Propose{Slot: 12}))
	require.False(t, r.Covers(paxos.Accept{Slot: 11}), "others may still need that slot")
}
