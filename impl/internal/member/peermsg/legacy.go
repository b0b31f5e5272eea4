package peermsg

import (
	"multipaxos/impl/batch"
	"multipaxos/impl/transfer"
	"multipaxos/impl/wire"
)

// This file has the parts of the peer protocol that exist only because of older releases. The code
// that acts on them is in the files named legacy.go of the other packages.
//
// A node that does not know a tag rejects the whole frame, with the votes in it. A cluster is
// upgraded node by node, and not every Network reports which version a peer understands. So since
// release 5, a new message is encoded as an old one with a value that no node had used, and that an
// older node ignores:
//
//	LogRequest                                 a ChunkRequest for a snapshot of size 0
//	FrameOffer, FrameChunkRequest, FrameChunk  the same messages for the snapshot of slot 0
//	all others                                 a Response to request 0; see appendExtension
//
// Older releases also send only some parts of the response to a ping, so each is optional. Release
// 2 rejects pings, release 3 reports only its latency, and releases 4 and 5 respond to an urgent
// ping with only their condition. None of them sends PongHeld; see Marker.

// OldestVersion is the frame version that all releases understand. Release 2 rejects any other.
const OldestVersion = wire.Messages

// An extension is a Response with extensionID. Its status is one of these kinds, and its output is
// the body. A new message takes the next kind, and a later release may append fields to a body.
const (
	extensionID = 0

	extensionStamp             batch.Status = 0
	extensionGreeting          batch.Status = 1
	extensionPongHeld          batch.Status = 2
	extensionChunkInFlight     batch.Status = 3
	extensionSnapshotPreparing batch.Status = 4
	extensionSnapshotWithdrawn batch.Status = 5
	extensionDeadline          batch.Status = 6
	extensionCancel            batch.Status = 7
)

func appendExtension(frame []byte, kind batch.Status, body []byte) []byte {
	return Response{extensionID, batch.Answer{Status: kind, Output: string(body)}}.Append(frame)
}

// decodeExtension keeps a stamp in d. The result is nil then, and for an unknown kind.
func (d *decoder) decodeExtension(kind batch.Status, body string) (m Message, err error) {
	switch kind {
	case extensionStamp:
		d.stamp, err = decodeStamp(body)
	case extensionGreeting:
		m, err = decodeGreeting(body)
	case extensionPongHeld:
		m, err = decodePongHeld(body)
	case extensionDeadline:
		m, err = decodeDeadline(body)
	case extensionCancel:
		m, err = decodeCancel(body)
	case extensionChunkInFlight:
		slot, err := decodeSlot(body)
		return ChunkInFlight{slot}, err
	case extensionSnapshotPreparing:
		slot, err := decodeSlot(body)
		return SnapshotPreparing{slot}, err
	case extensionSnapshotWithdrawn:
		slot, err := decodeSlot(body)
		return SnapshotWithdrawn{slot}, err
	}
	return m, err
}

// appendSum appends a checksum, with a field that release 7 has added in the upper half of the
// number. Older releases drop that half.
func appendSum(frame []byte, sum, added uint32) []byte {
	return wire.AppendNumber(frame, uint64(added)<<32|uint64(sum))
}

func readSum(r *wire.Reader) (sum, added uint32) {
	n := r.Number()
	return uint32(n), uint32(n >> 32)
}

func (m LogRequest) Append(frame []byte) []byte {
	return ChunkRequest{transfer.Want{Name: transfer.Name{Slot: m.Slot}}}.Append(frame)
}

func (m FrameOffer) Append(frame []byte) []byte        { return SnapshotOffer(m).Append(frame) }
func (m FrameChunkRequest) Append(frame []byte) []byte { return ChunkRequest(m).Append(frame) }
func (m FrameChunk) Append(frame []byte) []byte        { return Chunk(m).Append(frame) }

// resolve returns the message that was encoded as m.
func (m SnapshotOffer) resolve() Message {
	if m.Offer.Welcome.Slot == 0 {
		return FrameOffer(m)
	}
	return m
}

func (m ChunkRequest) resolve() Message {
	switch {
	case m.Want.Size == 0:
		return LogRequest{m.Want.Slot}
	case m.Want.Slot == 0:
		return FrameChunkRequest(m)
	}
	return m
}

func (m Chunk) resolve() Message {
	if m.Piece.Slot == 0 {
		return FrameChunk(m)
	}
	return m
}

// markerID is set in the request ID of a marker, and in no other.
const markerID = UrgentPing

// Marker returns a Command without effect, which replaces a bulk ping if the leader sends no
// PongHeld. Leaders respond to commands in order, so the Response to a marker shows that the leader
// holds no earlier one. Its ID is the number of a ping, and so says when it was sent.
func Marker(ping uint64) Command { return Command{markerID | ping, batch.Mark("marker")} }

// IsToMarker reports whether m is the response to a Marker.
func (m *Response) IsToMarker() bool { return m.ID&markerID != 0 }

// MayBeRelease5 reports whether g lacks the leader timeout, as the greetings of release 5 do. So
// does the zero value, which stands for a peer that has not greeted at all.
func (g *Greeting) MayBeRelease5() bool { return g.LeaderTimeout == 0 }

// These control entries find out whether all members of a cluster that release 3 or older has
// bootstrapped support session protocol 2. They exist since release 4.
const (
	// PollEntry is followed by a name for the poll.
	PollEntry = "sessions-poll "
	// AckFormat is the response: the member, and the name of the poll.
	AckFormat = "sessions-ack %v %s"
)
