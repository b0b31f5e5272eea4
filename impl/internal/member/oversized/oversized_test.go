package oversized

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// newTestCarrier returns a Carrier that takes the frames above 2 MiB from its outbox.
func newTestCarrier() (*Carrier, *outbox.Outbox, *membertest.Network) {
	env, network := membertest.Env(), &membertest.Network{}
	var c *Carrier
	o := outbox.New(env, outbox.Config{Network: network, MaxFrame: 2 << 20,
		PingNumber: membertest.PingNumber,
		Oversized:  func(to paxos.NodeID, frame []byte) { c.Send(to, frame) }})
	c = New(env, o)
	return c, o, network
}

// A leader timeout is suspended while chunks move. If that outlasted the transfer, a frame that is
// retransmitted more often than the timeout would prevent all elections.
func TestOversizedFrameIsInTransitUntilItsLastChunk(t *testing.T) {
	sender, senderOutbox, senderNetwork := newTestCarrier()
	receiver, receiverOutbox, receiverNetwork := newTestCarrier()
	accept := membertest.AcceptOfSize(1, 3<<20)
	senderOutbox.SendMessage(2, accept, nil)

	var delivered []peermsg.Part
	var senderWasBusy, receiverWasBusy bool
	for range 100 {
		for _, part := range senderNetwork.Drain(t, senderOutbox) {
			switch e := part.Message.(type) {
			case peermsg.FrameOffer:
				receiver.HandleOffer(1, e.Offer)
			case peermsg.FrameChunk:
				delivered = append(delivered, receiver.HandleChunk(1, e.Piece)...)
				receiverWasBusy = receiverWasBusy || receiver.InTransit()
			}
		}
		receiver.Tick()
		for _, part := range receiverNetwork.Drain(t, receiverOutbox) {
			sender.HandleChunkRequest(2, part.Message.(peermsg.FrameChunkRequest).Want)
			senderWasBusy = senderWasBusy || sender.InTransit()
		}
	}
	require.Len(t, delivered, 1)
	require.True(t, delivered[0].Paxos == accept)
	require.True(t, senderWasBusy)
	require.True(t, receiverWasBusy)
	require.False(t, sender.InTransit())
	require.False(t, receiver.InTransit())
}

func TestOversizedFrameHoldsBackRequestsButNotProposals(t *testing.T) {
	o, _, _ := newTestCarrier()
	o.Send(2, []byte("frame"))
	o.CheckTransfer(2)
	r, removal := &paxos.Replica{First: 5}, paxos.Proposal{Caller: 3, Seq: 1}
	require.True(t, o.Withholds(r, 2, paxos.Propose{Slot: 5}))
	require.True(t, o.Withholds(r, 2, paxos.Propose{Slot: 4, Proposal: removal}))
	require.False(t, o.Withholds(r, 2, paxos.Propose{Slot: 5, Proposal: removal}))
}

func TestAbandonedOversizedFrameBlocksNoOther(t *testing.T) {
	o, out, network := newTestCarrier()
	for i, from := range []paxos.NodeID{2, 3, 2} {
		offer := chunked.NewState(paxos.Welcome{State: paxos.State{Machine: strconv.Itoa(i)}}).Offer
		o.HandleOffer(from, offer)
		o.Tick()
		requests := network.Drain(t, out)
		require.Len(t, requests, 1)
		require.Equal(t, offer.Name(), requests[0].Message.(peermsg.FrameChunkRequest).Want.Name)
	}
}
