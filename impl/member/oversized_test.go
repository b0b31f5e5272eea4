package member

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/internal/member/oversized"
	"multipaxos/internal/member/peermsg"
)

// limitedNetwork drops large frames, as the transport does.
type limitedNetwork struct {
	*link
	maxFrame int
}

func (n limitedNetwork) Send(to paxos.NodeID, frame []byte, bulk bool) bool {
	return len(frame) <= n.maxFrame && n.link.Send(to, frame, bulk)
}

// An earlier release voted without a limit while its state machine hung. The data directories that
// it left must elect a leader, although their votes exceed both the frame limit and the backlog.
func TestElectionWithOversizedPromises(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const maxFrame, votes = 2 << 20, 36
		c := newCluster(t, 3, func(o *Options) {
			connect := o.Connect
			o.Transport.MaxFrame = maxFrame
			o.Connect = func(receive func(paxos.NodeID, []byte)) (Network, error) {
				network, err := connect(receive)
				return limitedNetwork{network.(*link), maxFrame}, err
			}
		})
		c.joined()
		output, err := c.nodes[1].Execute(t.Context(), batch.Command{})
		require.NoError(t, err)
		session, _ := strconv.ParseUint(output, 10, 64)
		c.finish()
		first, ballot := c.nodes[1].Status().Slot, c.nodes[1].Status().Ballot
		for a := range c.addrs {
			c.kill(a)
		}

		var writes []paxos.Write
		for i := range uint64(votes) {
			command := batch.Command{Session: session, Seq: i + 1, Low: 1, Input: "anne " + strings.Repeat("x", 1e6)}
			p := paxos.Proposal{Caller: 1, ClientID: 99, Seq: i + 1, Input: batch.Encode([]batch.Command{command})}
			vote := paxos.Vote{BallotNum: ballot, Proposal: p}
			writes = append(writes, paxos.Voted{Slot: first + paxos.Slot(i), Vote: vote})
		}
		for _, a := range []paxos.NodeID{2, 3} {
			report, err := disk.Inspect(c.disks[a])
			require.NoError(t, err)
			wal, err := disk.Open(c.disks[a], report.Identity)
			require.NoError(t, err)
			wal.Append(writes)
			require.NoError(t, wal.Close())
			c.start(a)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // of virtual time
		defer cancel()
		output, err = c.nodes[2].Invoke(ctx, "anne")
		require.NoError(t, err)
		require.Equal(t, strconv.Itoa(votes+1), output)
	})
}

// A leader timeout is suspended while chunks move. If that outlasted the transfer, a frame that is
// retransmitted more often than the timeout would prevent all elections.
func TestOversizedFrameIsInTransitUntilItsLastChunk(t *testing.T) {
	senderOutbox, senderNetwork := newTestOutbox()
	receiverOutbox, receiverNetwork := newTestOutbox()
	sender := &oversized.Carrier{env: senderOutbox.env, outbox: senderOutbox}
	receiver := &oversized.Carrier{env: receiverOutbox.env, outbox: receiverOutbox}
	senderOutbox.maxFrame, senderOutbox.oversized = 2<<20, sender.Send
	accept := acceptOfSize(1, 3<<20)
	senderOutbox.SendMessage(2, accept, nil)

	var delivered []input
	var senderWasBusy, receiverWasBusy bool
	for range 100 {
		for _, in := range senderNetwork.drain(t, senderOutbox) {
			switch e := in.event.(type) {
			case peermsg.SnapshotOffer:
				receiver.HandleOffer(1, e.offer)
			case peermsg.ChunkResponse:
				delivered = append(delivered, receiver.HandleChunk(1, e.piece)...)
				receiverWasBusy = receiverWasBusy || receiver.InTransit()
			}
		}
		receiver.Tick()
		for _, in := range receiverNetwork.drain(t, receiverOutbox) {
			sender.HandleChunkRequest(2, in.event.(peermsg.ChunkRequest).want)
			senderWasBusy = senderWasBusy || sender.InTransit()
		}
	}
	require.Len(t, delivered, 1)
	require.True(t, delivered[0].message == accept)
	require.True(t, senderWasBusy)
	require.True(t, receiverWasBusy)
	require.False(t, sender.InTransit())
	require.False(t, receiver.InTransit())
}

func TestOversizedFrameHoldsBackRequestsButNotProposals(t *testing.T) {
	outbox, _ := newTestOutbox()
	o := &oversized.Carrier{env: outbox.env, outbox: outbox}
	o.Send(2, []byte("frame"))
	r, removal := &paxos.Replica{First: 5}, paxos.Proposal{Caller: 3, Seq: 1}
	require.True(t, o.InterceptRequest(r, 2, paxos.Propose{Slot: 5}))
	require.True(t, o.InterceptRequest(r, 2, paxos.Propose{Slot: 4, Proposal: removal}))
	require.False(t, o.InterceptRequest(r, 2, paxos.Propose{Slot: 5, Proposal: removal}))
}

func TestAbandonedOversizedFrameBlocksNoOther(t *testing.T) {
	outbox, network := newTestOutbox()
	o := &oversized.Carrier{env: outbox.env, outbox: outbox}
	for i, from := range []paxos.NodeID{2, 3, 2} {
		offer := transfer.NewState(paxos.Welcome{State: paxos.State{Machine: strconv.Itoa(i)}}).Offer
		o.HandleOffer(from, offer)
		o.Tick()
		requests := network.drain(t, outbox)
		require.Len(t, requests, 1)
		require.Equal(t, offer.Name(), requests[0].event.(peermsg.ChunkRequest).want.Name)
	}
}
