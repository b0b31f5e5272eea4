package outbox

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func newTestOutbox() (*Outbox, *membertest.Network) {
	n := &membertest.Network{}
	return New(membertest.Env(), Config{Network: n, MaxFrame: math.MaxInt,
		PingNumber: membertest.PingNumber}), n
}

func TestHeartbeatDoesNotWaitBehindData(t *testing.T) {
	o, network := newTestOutbox()
	slots := func(frames [][]byte) (slots []paxos.Slot) {
		require.Len(t, frames, 1)
		parts, err := peermsg.Decode(1, frames[0])
		require.NoError(t, err)
		for _, part := range parts {
			a, _ := part.Paxos.(paxos.Accept)
			slots = append(slots, a.Slot)
		}
		return slots
	}
	for range 2 { // the second round reuses the buffers
		drainLink(t, o, network)
		for _, m := range []paxos.Message{membertest.AcceptOfSize(1, 2*base.LargeMessage), paxos.Active{},
			membertest.AcceptOfSize(2, 5000), membertest.AcceptOfSize(3, 10)} {
			o.SendMessage(2, m, nil)
		}
		o.Flush()
		require.Equal(t, []paxos.Slot{1, 2, 3}, slots(network.Bulk))
		require.Equal(t, []paxos.Slot{0}, slots(network.Urgent))
	}
}

func TestOutboxReportsWhatIsQueuedUntilItIsFlushed(t *testing.T) {
	o, network := newTestOutbox()
	o.SendMessage(2, paxos.Active{}, nil)
	require.False(t, o.HasBulk() || o.HasDecision())
	o.SendMessage(2, membertest.AcceptOfSize(1, base.LargeMessage), nil)
	o.SendMessage(2, paxos.Decision{Slot: 1}, nil)
	require.True(t, o.HasBulk() && o.HasDecision())
	require.Len(t, network.Drain(t, o), 3)
	require.False(t, o.HasBulk() || o.HasDecision())
}

func TestProposeIsDroppedIfItsSlotIsDecidedOrItsCommandIsInFlight(t *testing.T) {
	o, network := newTestOutbox()
	p := membertest.AcceptOfSize(1, base.LargeMessage).Proposal
	for slot := range paxos.Slot(3) {
		o.SendMessage(2, paxos.Propose{Slot: 1 + slot, Proposal: p}, nil)
	}
	o.ReleaseProposes(func(p paxos.Propose) bool { return p.Slot == 1 })
	require.Equal(t, []peermsg.Part{{From: 1, Paxos: paxos.Propose{Slot: 2, Proposal: p}}}, network.Drain(t, o))
	require.Empty(t, o.proposes)
}

// A linksNetwork knows whether its peers are connected.
type linksNetwork struct {
	membertest.Network
	down bool
}

func (n *linksNetwork) Connected(paxos.NodeID) bool  { return !n.down }
func (n *linksNetwork) Received(paxos.NodeID) uint64 { return 0 }

// A peer that was heard may be restarting, so a leadership transfer waits for it.
func TestPeerIsAbsentOnlyIfItWasNeverHeard(t *testing.T) {
	network := &linksNetwork{}
	o := New(membertest.Env(), Config{Network: network})
	require.False(t, o.IsAbsent(2))
	network.down = true
	require.True(t, o.IsAbsent(2))
	o.ObservePeer(2)
	require.False(t, o.IsAbsent(2))
}
