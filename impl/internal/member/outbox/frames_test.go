package outbox

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestDataArrivesInOrderInFramesThatTheNetworkTakes(t *testing.T) {
	l := newLink(t)
	command, large, small := commandOfSize(testMaxFrame*2/3), responseOfSize(testMaxFrame*2/3), responseOfSize(1)
	l.SendCommand(2, command)
	l.SendResponse(2, large)
	l.KeepFrameSmall(2)
	l.SendResponse(2, small)
	l.KeepFrameSmall(2)
	l.SendBulk(2, peermsg.Cancel{ID: 1})
	require.True(t, l.HasBulk())

	sent := l.turn()
	require.Len(t, sent.bulk, 3)
	var got []peermsg.Message
	for _, part := range sent.data() {
		got = append(got, part.Message)
	}
	require.Equal(t, []peermsg.Message{&command, &large, &small, peermsg.Cancel{ID: 1}}, got)
}

func TestOversizedFrameIsHandedOverIntact(t *testing.T) {
	var got []peermsg.Part
	o := New(membertest.Env(), Config{MaxFrame: 100, Oversized: func(_ paxos.NodeID, frame []byte) {
		var err error
		got, err = peermsg.Decode(1, slices.Clone(frame))
		require.NoError(t, err)
	}})
	accept := membertest.AcceptOfSize(1, 100)
	o.SendMessage(2, accept, nil)
	o.Flush()
	require.Equal(t, []peermsg.Part{{From: 1, Paxos: accept}}, got)
}

// A frame is delivered whole, and the candidate would time out.
func TestPromiseDoesNotWaitForLargeCommands(t *testing.T) {
	for _, test := range []struct {
		first        paxos.Message
		size, frames int
	}{{paxos.Promise{}, 100_000, 2}, {paxos.Promise{}, 10, 1}, {paxos.Decision{Slot: 1}, 100_000, 1}} {
		l := newLink(t)
		l.SendMessage(2, test.first, nil)
		l.SendCommand(2, commandOfSize(test.size))
		l.SendCommand(2, commandOfSize(test.size))
		require.Len(t, l.turn().bulk, test.frames, "%+v", test)
	}
}

func TestRequestForASlotDoesNotWaitBehindData(t *testing.T) {
	l := newLink(t)
	empty := paxos.Proposal{Caller: 1, ClientID: 1, Seq: 1, Input: batch.Encode(nil)}
	require.Len(t, l.turn(paxos.Propose{Slot: 1}, paxos.Propose{Slot: 2, Proposal: empty}).urgent, 2)
}

func TestWholeFrameWaitsOnlyForTheDiskAndKeepsItsOrder(t *testing.T) {
	l := newLink(t)
	for id, unsynced := range []bool{false, true, false} {
		l.unsynced = unsynced
		frame := slices.Grow(frameOf(peermsg.Cancel{ID: uint64(id)}), 100)
		require.True(t, l.SendBulkNow(2, frame))
		clear(frame) // the caller reuses its buffer
		require.Len(t, l.bulk, 1)
	}
	parts := l.turn().data()
	require.Len(t, parts, 3)
	for id, part := range parts {
		require.Equal(t, peermsg.Cancel{ID: uint64(id)}, part.Message)
	}
	require.Zero(t, l.turn())

	o, network := newTestOutbox()
	o.SendBulkNow(2, frameOf(peermsg.Cancel{}))
	require.Len(t, network.Bulk, 1, "MaySend is optional")
}

// If a decision followed one in a refused frame, the peer could not apply it, and the refused one
// would pass for being in flight.
func TestNothingFollowsARefusedFrame(t *testing.T) {
	l := newLink(t)
	p := membertest.AcceptOfSize(1, testMaxFrame*2/3).Proposal
	l.refusals = 1
	for _, want := range []int{0, 2} {
		sent := l.turn(paxos.Decision{Slot: 1, Proposal: p}, paxos.Decision{Slot: 2, Proposal: p})
		require.Len(t, sent.data(), want)
	}
}
