package peermsg

import (
	"multipaxos/impl/batch"
	"multipaxos/impl/transport/chunked"
	"multipaxos/impl/wire"
)

// Each message in a frame begins with a tag, the byte that names its type. A node that does not
// know a tag rejects the whole frame, with the votes in it. A cluster is upgraded node by node, so
// newer messages get no tag. They are encoded as older messages, with a value that those never
// have:
//
//	LogRequest                                 a ChunkRequest for a snapshot of size 0
//	FrameOffer, FrameChunkRequest, FrameChunk  the same messages for the snapshot of slot 0
//	all others                                 a Response to request 0; see appendExtension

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
	extensionVotesRequest      batch.Status = 8
	extensionVotesReport       batch.Status = 9
	extensionVotesSummary      batch.Status = 10
)

func appendExtension(frame []byte, kind batch.Status, body []byte) []byte {
	return Response{extensionID, batch.Answer{Status: kind, Output: string(body)}}.Append(frame)
}

// decodeExtension returns the message in an extension, or nil for an unknown kind. The result is
// also nil for the stamp, which names the sender's cluster, and which d keeps for the whole frame.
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
	case extensionVotesRequest:
		m, err = decodeVotesRequest(body)
	case extensionVotesReport:
		m, err = decodeVotesReport(body)
	case extensionVotesSummary:
		m, err = decodeVotesSummary(body)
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

// appendSum appends a checksum, with another field in the upper half of the number.
func appendSum(frame []byte, sum, added uint32) []byte {
	return wire.AppendNumber(frame, uint64(added)<<32|uint64(sum))
}

func readSum(r *wire.Reader) (sum, added uint32) {
	n := r.Number()
	return uint32(n), uint32(n >> 32)
}

func (m LogRequest) Append(frame []byte) []byte {
	return ChunkRequest{chunked.Want{Slot: m.Slot}}.Append(frame)
}

func (m FrameOffer) Append(frame []byte) []byte        { return SnapshotOffer(m).Append(frame) }
func (m FrameChunkRequest) Append(frame []byte) []byte { return ChunkRequest(m).Append(frame) }
func (m FrameChunk) Append(frame []byte) []byte        { return Chunk(m).Append(frame) }

// resolve returns the newer message that m stands for in the table above, or else m itself.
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
