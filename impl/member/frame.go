package member

import (
	"fmt"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/impl/wire"
)

// A frame is a version number followed by any number of parts. A part is a protocol message as
// package wire encodes it, or one of these tags followed by the fields of an event.
const (
	tagCommand byte = 0x80 + iota
	tagResponse
	tagSnapshotOffer
	tagChunkRequest
	tagChunkResponse
	tagLeadRequest // this tag and the following ones require frame version 4
	tagPing
	tagLatency
	tagVoteDecided
	tagCondition // sent only in response to an urgent ping, which release 3 never sends
)

// currentFrameVersion is the newest frame version that this binary understands. Release 02fc80b
// rejects any version above wire.Messages.
const currentFrameVersion = wire.Reads

func appendCommand(frame []byte, c *call) []byte {
	frame = wire.AppendNumber(append(frame, tagCommand), c.id)
	frame = wire.AppendNumber(wire.AppendNumber(frame, c.command.Session), c.command.Seq)
	return wire.AppendText(wire.AppendNumber(frame, c.command.Low), c.command.Input)
}

func appendResponse(frame []byte, id uint64, a batch.Answer) []byte {
	frame = append(wire.AppendNumber(append(frame, tagResponse), id), byte(a.Status))
	return wire.AppendText(frame, a.Output)
}

func appendSnapshotOffer(frame []byte, o *transfer.Offer) []byte {
	frame = wire.AppendMessage(append(frame, tagSnapshotOffer), o.Welcome)
	return wire.AppendNumber(wire.AppendNumber(frame, o.Size), uint64(o.Sum))
}

func appendChunkRequest(frame []byte, w transfer.Want) []byte {
	return appendChunkID(append(frame, tagChunkRequest), w)
}

// appendLogRequest encodes a logRequest as a request for a chunk of an empty snapshot. There is no
// such snapshot, so older binaries ignore it.
func appendLogRequest(frame []byte, slot paxos.Slot) []byte {
	return appendChunkRequest(frame, transfer.Want{Name: transfer.Name{Slot: slot}})
}

// appendChunkResponse returns nil if the snapshot cannot be read.
func appendChunkResponse(frame []byte, s *transfer.State, w transfer.Want) []byte {
	return s.AppendPiece(wire.AppendNumber(appendChunkID(append(frame, tagChunkResponse), w), w.Answer()), w)
}

func appendChunkID(frame []byte, w transfer.Want) []byte {
	frame = wire.AppendNumber(wire.AppendNumber(frame, uint64(w.Slot)), w.Size)
	return wire.AppendNumber(wire.AppendNumber(frame, uint64(w.Sum)), w.Offset)
}

func appendLeadRequest(frame []byte, target paxos.Address) []byte {
	return append(frame, tagLeadRequest, byte(target))
}

func appendPing(frame []byte, seq uint64) []byte {
	return wire.AppendNumber(append(frame, tagPing), seq)
}

func appendLatency(frame []byte, seq uint64, l writeLatency) []byte {
	frame = wire.AppendNumber(append(frame, tagLatency), seq)
	return wire.AppendNumber(wire.AppendNumber(frame, uint64(l.fsync)), uint64(l.commit))
}

func appendCondition(frame []byte, seq uint64, c condition) []byte {
	frame = wire.AppendNumber(wire.AppendNumber(append(frame, tagCondition), seq), uint64(c.disk))
	flags := flagIf(c.canLead, canLeadFlag) | flagIf(c.quarantined, quarantinedFlag)
	frame = append(wire.AppendNumber(frame, c.promised.N), byte(c.promised.Leader), flags)
	return wire.AppendNumber(frame, uint64(c.recoverable))
}

const (
	canLeadFlag byte = 1 << iota
	quarantinedFlag
)

func appendVoteDecided(frame []byte, v voteID) []byte {
	frame = wire.AppendNumber(wire.AppendNumber(append(frame, tagVoteDecided), uint64(v.slot)), v.ballot.N)
	return append(frame, byte(v.ballot.Leader))
}

// decodeFrame returns the parts of a frame as inputs of the event loop.
func decodeFrame(from paxos.Address, frame []byte) ([]input, error) {
	r := wire.NewReader(frame)
	if version := r.Number(); version != wire.Messages && version != currentFrameVersion {
		return nil, fmt.Errorf("unsupported frame version %d (supported: %d and %d)", version, wire.Messages,
			currentFrameVersion)
	}

	var inputs []input
	var sender stamp
	for r.Len() > 0 {
		in := input{from: from}
		var err error
		if tag := frame[len(frame)-r.Len()]; tagCommand <= tag && tag <= tagCondition {
			in.event, err = decodeEvent(from, r)
		} else {
			in.message = r.Message()
		}
		if r.Err() != nil {
			return nil, r.Err()
		}
		if err != nil {
			return nil, err
		}
		if s, ok := in.event.(stamp); ok {
			sender = s
		} else if in.event != nil || in.message != nil {
			inputs = append(inputs, in)
		}
	}

	for i := range inputs {
		inputs[i].stamp = sender
	}
	return inputs, nil
}

// decodeEvent reads a part that starts with a tag. The caller must check r.Err first.
func decodeEvent(from paxos.Address, r *wire.Reader) (event, error) {
	switch r.Byte() {
	case tagCommand:
		c := &call{from: from, id: r.Number()}
		c.command = batch.Command{Session: r.Number(), Seq: r.Number(), Low: r.Number(), Input: r.Text()}
		return commandRequest{c}, c.command.Validate()
	case tagResponse:
		e := commandResponse{r.Number(), batch.Answer{Status: batch.Status(r.Byte()), Output: r.Text()}}
		if e.id == 0 {
			return decodeExtension(e.answer.Status, e.answer.Output)
		}
		return e, nil
	case tagSnapshotOffer:
		message := r.Message()
		w, ok := message.(paxos.Welcome)
		if !ok {
			return nil, fmt.Errorf("snapshot offer contains %v instead of a Welcome", message)
		}
		return snapshotOffer{transfer.Offer{Welcome: w, Size: r.Number(), Sum: uint32(r.Number())}}, nil
	case tagChunkRequest:
		w := decodeChunkID(r)
		if w.Size == 0 {
			return logRequest{w.Slot}, nil
		}
		return chunkRequest{w}, nil
	case tagChunkResponse:
		return chunkResponse{transfer.Piece{Want: decodeChunkID(r), Text: r.Text()}}, nil
	case tagLeadRequest:
		return leadRequest{paxos.Address(r.Byte())}, nil
	case tagPing:
		return ping{r.Number()}, nil
	case tagLatency:
		number := r.Number()
		return pong{number: number, latency: writeLatency{time.Duration(r.Number()), time.Duration(r.Number())}}, nil
	case tagCondition:
		seq, c := r.Number(), &condition{disk: paxos.DiskID(r.Number())}
		c.promised = paxos.Ballot{N: r.Number(), Leader: paxos.Address(r.Byte())}
		flags := r.Byte()
		c.canLead = flags&canLeadFlag != 0
		c.quarantined = flags&quarantinedFlag != 0
		c.recoverable = paxos.Slot(r.Number())
		return pong{number: seq, condition: c}, nil
	default:
		slot := paxos.Slot(r.Number())
		return voteDecided{voteID{slot, paxos.Ballot{N: r.Number(), Leader: paxos.Address(r.Byte())}}}, nil
	}
}

func decodeChunkID(r *wire.Reader) transfer.Want {
	name := transfer.Name{Slot: paxos.Slot(r.Number()), Size: r.Number(), Sum: uint32(r.Number())}
	return transfer.Want{Name: name, Offset: r.Number()}
}
