package outbox

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// drainLink has N2 respond to a ping behind all that it was sent.
func drainLink(t *testing.T, o *Outbox, network *membertest.Network) {
	o.env.Now = o.env.Now.Add(pingInterval)
	o.PingBulk(2)
	network.Drain(t, o)
	o.MarkDrained(2, o.env.Now)
}

func TestDataIsRepeatedOnlyAfterALaterPingIsAnswered(t *testing.T) {
	accept := membertest.AcceptOfSize(1, 10)
	for _, message := range []paxos.Message{accept, paxos.Decision{Slot: 1, Proposal: accept.Proposal},
		paxos.Promise{}, paxos.Welcome{Slot: 1}, membertest.AcceptOfSize(1, 2*base.LargeMessage)} {
		o, network := newTestOutbox()
		send := func() int {
			o.SendMessage(2, message, nil)
			return len(network.Drain(t, o))
		}
		o.PingBulk(2)
		o.Flush()
		require.Equal(t, 1, send())
		o.MarkDrained(2, o.env.Now)
		require.Zero(t, send(), "that ping has left first")

		o.env.Now = o.env.Now.Add(time.Hour)
		require.Zero(t, send())
		require.Equal(t, 2, network.Pings)
		o.MarkDrained(2, o.env.Now)
		require.Equal(t, 1, send())
	}
}

func TestWelcomeHoldsBackALaterOne(t *testing.T) {
	o, network := newTestOutbox()
	state := paxos.State{Machine: strings.Repeat("x", 100)}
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
	return New(membertest.Env(), Config{Network: n, MaxFrame: math.MaxInt,
		PingNumber: membertest.PingNumber}), n
}

func TestOnlyTheRefusedFrameIsNotInFlight(t *testing.T) {
	o, network := newLimitedOutbox(1)
	send := func(slot paxos.Slot) int {
		o.SendMessage(2, membertest.AcceptOfSize(slot, base.LargeMessage), nil)
		return len(network.Drain(t, o))
	}
	require.Equal(t, []int{1, 0}, []int{send(1), send(2)})
	network.room = math.MaxInt
	require.Equal(t, []int{0, 1}, []int{send(1), send(2)})
}

func TestFullRecordStopsTheSenderAndForgetsNothing(t *testing.T) {
	o, network := newTestOutbox()
	o.env.Limits.BacklogBytes, o.env.Limits.MaxWindow = 1_000_000, 0
	sends := func(slot paxos.Slot) bool {
		o.env.Now = o.env.Now.Add(time.Millisecond)
		o.SendMessage(2, membertest.AcceptOfSize(slot, 490), nil)
		return len(network.Drain(t, o)) > 0
	}
	slot := paxos.Slot(1)
	for slot < 10_000 && sends(slot) {
		slot++
	}
	require.InDelta(t, 2000, int(slot), 50)
	require.Len(t, o.peers[2].flights, 4, "one for each ping")

	o.SendMissedDecision(2, paxos.Decision{Slot: 1})
	require.Len(t, network.Drain(t, o), 1)
	o.MarkDrained(2, o.peers[2].flights[0].pingedAt)
	require.Equal(t, []bool{true, false, true}, []bool{sends(1), sends(slot / 2), sends(slot)})
}

func TestDuplicateResponseDoesNotLengthenTheRoundTrip(t *testing.T) {
	o, _ := newTestOutbox()
	pingedAt := o.env.Now
	for _, delay := range []time.Duration{time.Millisecond, time.Second} {
		o.env.Now = pingedAt.Add(delay)
		o.MarkDrained(2, pingedAt)
		require.Equal(t, time.Millisecond, o.BulkRoundTrip(2))
	}
}
