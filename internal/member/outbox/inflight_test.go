package outbox

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/membertest"
	"multipaxos/internal/member/peermsg"
)

func TestLargeMessageIsRepeatedOnlyWhenItsConnectionHasDrained(t *testing.T) {
	const bulk = true
	for _, size := range []int{dedupMessage + 1, 2 * base.LargeMessage} {
		o, network := newTestOutbox()
		send := func() int {
			o.SendMessage(2, membertest.AcceptOfSize(1, size), nil)
			return len(network.Drain(t, o))
		}
		require.Equal(t, 1, send())
		o.MarkDrained(2, bulk, o.env.Now)
		require.Zero(t, send(), "that ping may have left first")

		o.env.Now = o.env.Now.Add(time.Hour)
		o.SuspectLoss(2)
		o.MarkDrained(2, !bulk, o.env.Now)
		require.Zero(t, send())
		o.MarkDrained(2, bulk, o.env.Now)
		require.Equal(t, 1, send())
		o.ForgetInFlight(2)
		require.Equal(t, 1, send())
	}
}

func TestLargeWelcomeHoldsBackALaterOne(t *testing.T) {
	o, network := newTestOutbox()
	state := paxos.State{Machine: strings.Repeat("x", 2*dedupMessage)}
	for slot, want := range []int{1, 0} {
		o.SendMessage(2, paxos.Welcome{Slot: paxos.Slot(1 + slot), State: state}, nil)
		require.Len(t, network.Drain(t, o), want)
	}
}

// A limitedNetwork refuses all frames beyond a number.
type limitedNetwork struct {
	membertest.Network
	room int
}

func (n *limitedNetwork) Send(to paxos.NodeID, frame []byte, bulk bool) bool {
	if n.room == 0 {
		return false
	}
	n.room--
	return n.Network.Send(to, frame, bulk)
}

func newLimitedOutbox(room int) (*Outbox, *limitedNetwork) {
	n := &limitedNetwork{room: room}
	return New(membertest.Env(), Config{Network: n, MaxFrame: math.MaxInt, Suppressed: func(paxos.NodeID) {}}), n
}

func TestOnlyTheRefusedFrameIsNotInFlight(t *testing.T) {
	o, network := newLimitedOutbox(1)
	send := func(slot paxos.Slot) int {
		o.SendMessage(2, membertest.AcceptOfSize(slot, base.LargeMessage), nil)
		return len(network.Drain(t, o))
	}
	require.Equal(t, []int{1, 0}, []int{send(1), send(2)})
	network.room = 2
	require.Equal(t, []int{0, 1}, []int{send(1), send(2)})
}

func TestOldestMessagesAreAssumedToHaveArrived(t *testing.T) {
	o, network := newTestOutbox()
	for slot := range paxos.Slot(maxInFlightMessages + 1) {
		o.SendMessage(2, membertest.AcceptOfSize(1+slot, dedupMessage), nil)
	}
	require.Len(t, network.Drain(t, o), maxInFlightMessages+1)
	for slot, want := range []int{0, 1} {
		o.SendMessage(2, membertest.AcceptOfSize(paxos.Slot(2-slot), dedupMessage), nil)
		require.Len(t, network.Drain(t, o), want)
	}
}

func TestFlightToAPeerWithoutPingsIsEstimated(t *testing.T) {
	network := &membertest.Network{}
	o := New(membertest.Env(), Config{Network: versionNetwork{network, peermsg.OldestVersion}, MaxFrame: math.MaxInt,
		Suppressed: func(paxos.NodeID) {}})
	send := func(slot paxos.Slot) int {
		o.SendMessage(2, membertest.AcceptOfSize(slot, assumedBytesPerTimeout), nil)
		return len(network.Drain(t, o))
	}
	require.Equal(t, []int{1, 1, 0, 0}, []int{send(1), send(2), send(1), send(2)})
	o.env.Now = o.env.Now.Add(paxos.LeaderTimeout * 3 / 2)
	require.Equal(t, []int{0, 1}, []int{send(2), send(1)}, "the second waits behind the first")
	o.SuspectLoss(2)
	require.Equal(t, 1, send(2))
}

func TestGreetingTellsTheVersionUnlessTheNetworkDoes(t *testing.T) {
	stamp := peermsg.Stamp{State: peermsg.StampEmpty}
	current := peermsg.Part{From: 2, Stamp: stamp, Message: &peermsg.Greeting{Version: peermsg.Version}}
	for name, downgrade := range map[string]peermsg.Part{
		"release 6": {From: 2, Stamp: stamp, Message: &peermsg.Greeting{}},
		"release 4": {From: 2, Paxos: paxos.Stalled{}},
	} {
		o := New(membertest.Env(), Config{Network: struct{ Network }{}})
		require.False(t, o.SupportsCurrentVersion(2))
		o.ObserveVersion(&current)
		o.ObserveVersion(&peermsg.Part{From: 2, Stamp: stamp, Paxos: paxos.Stalled{}})
		require.True(t, o.SupportsCurrentVersion(2))
		o.ObserveVersion(&downgrade)
		require.False(t, o.SupportsCurrentVersion(2), name)
	}

	o := New(membertest.Env(), Config{Network: versionNetwork{version: peermsg.OldestVersion}})
	o.ObserveVersion(&current)
	require.False(t, o.SupportsCurrentVersion(2))
}
