package snapshot

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// A receiverTest has the snapshot receiver of N1.
type receiverTest struct {
	*Receiver
	outbox *outbox.Outbox
}

func newReceiverTest(network outbox.Network) *receiverTest {
	env := membertest.Env()
	o := outbox.New(env, outbox.Config{Network: network, MaxFrame: math.MaxInt})
	ping := func(paxos.NodeID) {}
	return &receiverTest{NewReceiver(env, ReceiverConfig{WAL: &disk.Log{}, Outbox: o, Ping: ping}), o}
}

// passSecond lets a second pass in which N2 is alive.
func (r *receiverTest) passSecond() {
	r.env.Now = r.env.Now.Add(time.Second)
	r.ObserveResponse(2)
	r.Tick(nil)
}

// A countingNetwork implements member.Links.
type countingNetwork struct {
	membertest.Network
	received uint64
	isDown   bool
}

func (n *countingNetwork) Connected(paxos.NodeID) bool  { return !n.isDown }
func (n *countingNetwork) Received(paxos.NodeID) uint64 { return n.received }

func TestSenderIsBelievedThatAChunkIsInFlightUnlessNoBytesArrive(t *testing.T) {
	const longest = 600
	// secondsWaited returns after how long the node asks for another snapshot.
	secondsWaited := func(network outbox.Network, eachSecond func()) (seconds int) {
		r := newReceiverTest(network)
		r.HandleOffer(2, chunked.Offer{Welcome: paxos.Welcome{Slot: 12}, Size: 1})
		for ; seconds < longest && r.Withholds(paxos.Join{}); seconds++ {
			eachSecond()
			r.passSecond()
			r.HandleChunkInFlight(2, 12)
		}
		return seconds
	}

	counting := &countingNetwork{}
	require.Equal(t, longest, secondsWaited(counting, func() { counting.received += 10_000 }))
	require.Equal(t, 3, secondsWaited(counting, func() { counting.received += 100 }), "only pings arrive")
	require.Equal(t, 62, secondsWaited(&membertest.Network{}, func() {}))
}

func TestWithdrawnSnapshotIsNotAwaited(t *testing.T) {
	r := newReceiverTest(&membertest.Network{})
	r.HandleOffer(2, chunked.Offer{Welcome: paxos.Welcome{Slot: 12}, Size: 1})
	r.HandleWithdrawn(3, 12)
	r.HandleWithdrawn(2, 11)
	require.True(t, r.Withholds(paxos.Join{}), "those were other offers")

	r.HandleWithdrawn(2, 12)
	require.False(t, r.Withholds(paxos.Join{}))
	r.HandleOffer(3, chunked.Offer{Welcome: paxos.Welcome{Slot: 13}, Size: 1})
	require.EqualValues(t, 13, r.Slot())
}

func TestReceiverDoesNotAskForWhatTheSnapshotCovers(t *testing.T) {
	r := newReceiverTest(&membertest.Network{})
	require.False(t, r.Withholds(paxos.Join{}))
	r.HandleOffer(2, chunked.Offer{Welcome: paxos.Welcome{Slot: 12}, Size: 1})
	require.True(t, r.Withholds(paxos.Join{}))
	require.True(t, r.Withholds(paxos.Propose{Slot: 11}))
	require.False(t, r.Withholds(paxos.Propose{Slot: 12}))
	require.False(t, r.Withholds(paxos.Accept{Slot: 11}), "others may still need that slot")
}
