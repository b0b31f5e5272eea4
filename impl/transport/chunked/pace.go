package chunked

import "time"

const (
	minChunk   = 16_000 // bytes of the shortest chunk that is requested
	firstChunk = 32_000 // bytes of a chunk until the link has been measured

	// queueTime is how much data a receiver requests beyond what two round trips take. It keeps the
	// link busy while either side waits for its disk.
	queueTime = 500 * time.Millisecond
)

// A pace chooses the length of the chunks in which a Receiver requests a snapshot. A Receiver
// keeps Ahead requests in flight, so that length sets the bytes in flight. Too few would leave the
// link idle. Too many would delay the sender's other messages, and be lost when the connection
// breaks. So a pace measures the link's rate, and aims at the bytes that the link carries in two
// round trips and queueTime.
//
// The zero value is ready for use.
type pace struct {
	length    uint64        // the length of the next chunk; 0 before the first measurement
	received  uint64        // bytes of all chunks so far
	roundTrip time.Duration // the shortest time from a request to its chunk
}

// A measurement holds the time and pace.received at the first request for a chunk.
type measurement struct {
	at       time.Time
	received uint64
}

func (p *pace) chunkLength() uint64 {
	if p.length == 0 {
		return firstChunk
	}
	return p.length
}

func (p *pace) begin(now time.Time) measurement { return measurement{now, p.received} }

// finish sets the length of later chunks from the rate at which bytes have arrived since m began.
// The caller calls it when the chunk of m arrives, after adding that chunk to p.received.
func (p *pace) finish(m measurement, now time.Time) {
	elapsed := max(now.Sub(m.at), time.Microsecond)
	if p.roundTrip == 0 || elapsed < p.roundTrip {
		p.roundTrip = elapsed
	}

	target := 2*p.roundTrip + queueTime
	rate := float64(p.received-m.received) / elapsed.Seconds()
	length := uint64(min(max(rate*target.Seconds()/Ahead, minChunk), PieceSize))

	// A chunk that came in time shows only that the link is at least that fast.
	if elapsed <= target {
		length = max(length, p.chunkLength())
	}
	p.length = length
}
