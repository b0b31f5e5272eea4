package snapshot

import (
	"time"

	"multipaxos/impl/paxos"
)

// A node fetches a snapshot from one peer, in chunks. Chunks share the bulk connection with other
// data, while pings use a second connection too. So a requested chunk may wait for long behind
// other data, and the receiver must not turn to another member then, and start over. But it must if
// the bulk connection has failed, although the sender still responds on the other one. This file
// tells the two cases apart by whether bytes keep arriving.

const (
	// minArriving is the number of bytes that show a connection to carry more than pings.
	minArriving = 4 << 10
	// maxBlindWait is how long a sender is believed if the network does not count bytes.
	maxBlindWait = time.Minute
)

// A linkWatch follows the bulk connection from the sender since the last chunk, or the offer.
type linkWatch struct {
	since    time.Time
	received uint64 // the bytes received when they were last seen to arrive
}

func (r *Receiver) resetLinkWatch() {
	received, _ := r.outbox.BulkReceived(r.incoming.Sender())
	r.link = linkWatch{since: r.env.Now, received: received}
}

// areBytesArriving reports whether bulk data has come from the sender since it last returned true,
// or the watch was reset. known is false if the network cannot tell.
func (r *Receiver) areBytesArriving() (arriving, known bool) {
	received, known := r.outbox.BulkReceived(r.incoming.Sender())
	if received-r.link.received < minArriving {
		return false, known
	}
	r.link.received = received
	return true, true
}

// HandleChunkInFlight handles the sender's notice that a chunk is on its way.
func (r *Receiver) HandleChunkInFlight(from paxos.NodeID, slot paxos.Slot) {
	if from != r.incoming.Sender() || slot != r.incoming.Slot() {
		return
	}
	r.ObserveResponse(from)
	if arriving, known := r.areBytesArriving(); arriving || !known && r.env.Since(r.link.since) < maxBlindWait {
		r.incoming.KeepWaiting(r.env.Now)
	}
}
