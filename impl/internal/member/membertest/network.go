package membertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// Network keeps the frames that it is given, for whichever peer. The zero value is ready for use.
type Network struct {
	Urgent, Bulk [][]byte
	Pings        int // the frames with a bulk ping, which are only counted
}

// PingNumber numbers the bulk pings of an outbox, for a test that calls MarkDrained itself.
func PingNumber() uint64 { return 0 }

var bulkPing = peermsg.Ping{Number: PingNumber()}.Append(peermsg.AppendHeader(nil))

// Send records a frame.
func (n *Network) Send(_ paxos.NodeID, frame []byte, bulk bool) bool {
	if slices.Equal(frame, bulkPing) {
		n.Pings++
	} else if bulk {
		n.Bulk = append(n.Bulk, slices.Clone(frame))
	} else {
		n.Urgent = append(n.Urgent, slices.Clone(frame))
	}
	return true
}

// Drain flushes an outbox, and decodes all that was sent since the last call, the urgent frames
// first.
func (n *Network) Drain(t testing.TB, outbox interface{ Flush() }) (all []peermsg.Part) {
	t.Helper()
	outbox.Flush()
	for _, frame := range append(n.Urgent, n.Bulk...) {
		parts, err := peermsg.Decode(1, frame)
		require.NoError(t, err)
		all = append(all, parts...)
	}
	n.Urgent, n.Bulk = nil, nil
	return all
}

// AcceptOfSize returns an Accept whose command has the given size.
func AcceptOfSize(slot paxos.Slot, size int) paxos.Accept {
	return paxos.Accept{Slot: slot,
		Proposal: paxos.Proposal{Caller: 1, ClientID: 1, Seq: 1, Input: strings.Repeat("x", size)}}
}

// FirstWant returns the request with which a receiver begins to fetch an offer, or zero if it
// rejects the offer.
func FirstWant(o chunked.Offer) chunked.Want {
	var r chunked.Receiver
	if r.Offered(1, o, time.Time{}) != nil {
		return chunked.Want{}
	}
	_, wants := r.Wants(time.Time{})
	return wants[0]
}
