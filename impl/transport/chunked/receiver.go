package chunked

import (
	"fmt"
	"math"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// This file fetches a large snapshot from a peer, for a node that is far behind.
//
// The peer sends an Offer, which has a paxos.Welcome, the message that brings a node up to date,
// without the state machine's snapshot. The Receiver requests that snapshot in chunks: each request
// is a Want, its response is a Piece, and up to Ahead requests are in flight. The Receiver does no
// I/O: its caller sends the requests, and writes the chunks to a file.

const (
	Patience      = 3 * time.Second        // without a chunk, before a receiver accepts another sender
	retryInterval = 250 * time.Millisecond // without a chunk, before a request is repeated
)

// Receiver fetches one snapshot at a time. The zero Receiver is idle. The caller writes the
// snapshot to a file, chunk by chunk:
//
//	Received  takes a chunk
//	Next      returns the next chunk for the file
//	Wrote     reports that it was written
type Receiver struct {
	from       paxos.Address // the sender; 0 while there is nothing to fetch
	offer      Offer
	size       uint64    // bytes written to the file
	sum        uint32    // their checksum
	writing    bool      // the chunk of the first request is being written
	requests   []request // for the next chunks of the file
	progressAt time.Time // the last sign that chunks are coming: one of them, the offer, or KeepWaiting
	pace       pace      // chooses the length of the chunks
}

// A request is for one chunk.
type request struct {
	want   Want
	sentAt time.Time // when it was last sent; zero if it is due
	timing measurement
	chunk  string // empty until the chunk arrives
}

func (q request) hasArrived() bool { return q.chunk != "" }

// Offered accepts an offer, unless the receiver is busy with another. It returns an error if the
// offer is invalid.
func (r *Receiver) Offered(from paxos.Address, o Offer, now time.Time) error {
	if o.Size == 0 || o.Size > math.MaxInt64 {
		return fmt.Errorf("snapshot of slot %d has an invalid size of %d bytes", o.Welcome.Slot, o.Size)
	}
	silence := now.Sub(r.progressAt)
	if r.from != 0 && (r.writing || silence < Patience) {
		return nil
	}
	if r.from == 0 || r.offer.Name() != o.Name() { // An offer of the same snapshot resumes instead.
		if r.size > 0 && silence < 3*Patience {
			return nil // another member may still have the rest
		}
		*r = Receiver{}
	}

	r.from, r.offer, r.progressAt = from, o, now
	for i := range r.requests {
		r.requests[i].sentAt = time.Time{} // earlier requests may have been lost
	}
	return nil
}

// Sender returns the member from which the snapshot is being fetched, or 0.
func (r *Receiver) Sender() paxos.Address { return r.from }

// GiveUpSender makes the receiver accept the next offer at once, unless a chunk arrives first. It
// keeps what it has, in case that offer is of the same snapshot.
func (r *Receiver) GiveUpSender(now time.Time) { r.progressAt = now.Add(-3 * Patience) }

// KeepWaiting tells the receiver that the requested chunks are on their way. It then neither
// repeats a request nor accepts another offer, as if a chunk had just arrived.
func (r *Receiver) KeepWaiting(now time.Time) { r.progressAt = now }

// Wants returns the requests that are due, and the member to send them to.
func (r *Receiver) Wants(now time.Time) (to paxos.Address, wants []Want) {
	for next := r.requested(); len(r.requests) < Ahead && next < r.offer.Size; next = r.requested() {
		want := Want{Name: r.offer.Name(), Offset: next, Length: uint32(r.pace.chunkLength())}
		r.requests = append(r.requests, request{want: want, timing: r.pace.begin(now)})
	}

	isSilent := r.Silence(now) >= retryInterval
	for i := range r.requests {
		q := &r.requests[i]
		overdue := isSilent && now.Sub(q.sentAt) >= retryInterval
		if !q.hasArrived() && (q.sentAt.IsZero() || overdue) {
			q.sentAt = now
			wants = append(wants, q.want)
		}
	}
	return r.from, wants
}

// requested returns the offset of the first byte that has not been requested.
func (r *Receiver) requested() uint64 {
	if len(r.requests) == 0 {
		return r.size
	}
	last := r.requests[len(r.requests)-1].want
	return last.Offset + last.Answer()
}

// Received accepts a chunk.
func (r *Receiver) Received(p Piece, now time.Time) error {
	i := slices.IndexFunc(r.requests, func(q request) bool { return q.want == p.Want })
	if i < 0 {
		return nil
	}
	if want := p.Answer(); uint64(len(p.Text)) != want {
		return fmt.Errorf("snapshot of slot %d, chunk at byte %d: got %d bytes, want %d",
			p.Slot, p.Offset, len(p.Text), want)
	}
	q := &r.requests[i]
	if q.hasArrived() {
		return nil
	}

	q.chunk, r.progressAt = p.Text, now
	r.pace.received += p.Answer()

	// A chunk that others have overtaken was lost once, so its time says nothing about the link.
	if overtaken := slices.ContainsFunc(r.requests[i+1:], request.hasArrived); !overtaken {
		r.pace.finish(q.timing, now)
	}
	return nil
}

// Next returns the next chunk for the file, if it has arrived and none is being written. If first
// is set, a new file begins; if last is set, the chunk completes it. If the snapshot fails its
// checksum, Next returns an error and the Receiver becomes idle.
func (r *Receiver) Next() (text string, first, last bool, err error) {
	if r.writing || len(r.requests) == 0 || !r.requests[0].hasArrived() {
		return "", false, false, nil
	}
	text = r.requests[0].chunk
	r.writing, r.sum = true, sum(r.sum, text)
	if last = r.size+uint64(len(text)) == r.offer.Size; last && r.sum != r.offer.Sum {
		err = fmt.Errorf("snapshot of slot %d is corrupt: got CRC-32C %08x, want %08x",
			r.offer.Welcome.Slot, r.sum, r.offer.Sum)
		*r = Receiver{}
		return "", false, false, err
	}
	return text, r.size == 0, last, nil
}

// Wrote takes the result of writing the chunk from Next. When the file is complete, it returns the
// sender and the Welcome without its snapshot.
func (r *Receiver) Wrote(ok bool) (from paxos.Address, w paxos.Welcome) {
	r.size, r.writing = r.size+uint64(len(r.requests[0].chunk)), false
	r.requests = slices.Delete(r.requests, 0, 1)
	if ok && r.size < r.offer.Size {
		return 0, w
	} else if ok {
		from, w = r.from, r.offer.Welcome
	}
	*r = Receiver{}
	return from, w
}

// Idle reports whether there is nothing to fetch. An incomplete file is then obsolete.
func (r *Receiver) Idle() bool { return r.from == 0 }

// Slot returns the slot of the snapshot that is being fetched, or 0.
func (r *Receiver) Slot() paxos.Slot { return r.offer.Welcome.Slot }

// Progress returns the offer that is being fetched, and how many of its bytes have been written.
func (r *Receiver) Progress() (o Offer, written uint64) { return r.offer, r.size }

// Silence returns the time since the last sign that chunks are coming.
func (r *Receiver) Silence(now time.Time) time.Duration { return now.Sub(r.progressAt) }

// Brings reports whether chunks of a snapshot later than slot are arriving, so that the node need
// not ask for another.
func (r *Receiver) Brings(slot paxos.Slot, now time.Time) bool {
	return r.from != 0 && slot < r.offer.Welcome.Slot && (r.writing || now.Sub(r.progressAt) < Patience)
}

// Reached tells the receiver that the node has reached slot, and needs no snapshot up to there.
func (r *Receiver) Reached(slot paxos.Slot) {
	if r.from != 0 && r.offer.Welcome.Slot <= slot && !r.writing {
		*r = Receiver{}
	}
}
