package checkpoint

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestLateAnnouncementDoesNotLowerThePin(t *testing.T) {
	var last peermsg.Message
	p := NewPins(membertest.Env(), func(_ paxos.NodeID, m peermsg.Message) { last = m })
	caughtUp := func() bool { return false }
	peers := func() paxos.Addresses { return paxos.AddressesOf(2) }

	p.Tick(&paxos.Replica{Slot: 10}, 300, caughtUp, peers)
	p.Tick(&paxos.Replica{Slot: 300}, 50, caughtUp, peers)
	require.Equal(t, peermsg.LogRequest{Slot: 300}, last)
}
