package snapshot

import (
	"time"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/transfer"
)

// This file is needed only for a sender of release 6 or older, which responds to each repeated
// request with another copy. While bytes arrive, a request is therefore repeated only if it is known
// to be lost. The log shares the connection, so traffic does not prove that a chunk is in flight. To
// detect a loss, the receiver requests the last few bytes of the snapshot as a marker. The sender
// responds in order, so a chunk that is still missing when the marker arrives is lost.

const (
	// markerInterval gives the sender time to read a chunk, which a marker could otherwise overtake.
	markerInterval = time.Second
	// markerLengths is how many rounds have distinct markers. Fewer can begin while one is in flight.
	markerLengths = 2 * transfer.Ahead
	// maxUnanswered is how many bytes may arrive without a chunk or a marker. An older sender that has
	// dropped its offer does not say so.
	maxUnanswered = 4 * transfer.PieceSize
)

// A requestRound lasts from one request for chunks to the next.
type requestRound struct {
	number     uint64
	askedAt    time.Time // when a chunk or the marker was last requested
	hasDrained bool      // its marker has arrived, so the missing chunks are lost
}

// marker returns the request for the marker of this round.
func (r *Receiver) marker() transfer.Want {
	offer, _ := r.incoming.Progress()
	return transfer.Want{Name: offer.Name(), Offset: offer.Size - min(1+r.round.number%markerLengths, offer.Size)}
}

func (r *Receiver) watchOlderSender() {
	if offer, _ := r.incoming.Progress(); offer.Flexible || r.round.hasDrained {
		return
	}
	if arriving, _ := r.areBytesArriving(); !arriving || r.link.received-r.link.first >= maxUnanswered {
		return
	}

	r.incoming.KeepWaiting(r.env.Now)
	if min(r.env.Since(r.round.askedAt), r.env.Since(r.link.since)) >= markerInterval {
		r.round.askedAt = r.env.Now
		r.outbox.SendUrgent(r.incoming.Sender(), peermsg.ChunkRequest{Want: r.marker()})
	}
}
