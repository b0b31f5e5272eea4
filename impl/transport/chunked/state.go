package chunked

import (
	"cmp"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

// This file has the three messages of a snapshot transfer, and the sender's side of it.
//
// A node that is far behind gets a paxos.Welcome, a message with the cluster's whole state. The
// state machine's snapshot in it, here called the text, may be too large for one message. So the
// sender keeps a State and sends an Offer, the receiver requests each chunk of the text with a
// Want, and the sender responds with a Piece.

const (
	PieceSize = 1_000_000 // bytes of the largest chunk; frames below 1 MiB reuse their buffers
	Ahead     = 8         // chunk requests that a receiver has in flight
)

// Name identifies a snapshot. A cluster has one state per slot; the checksum is for state machines
// that can encode a state in more than one way.
type Name struct {
	Slot paxos.Slot
	Size uint64
	Sum  uint32 // CRC-32C
}

// Offer announces a Welcome whose snapshot can be fetched.
type Offer struct {
	Welcome paxos.Welcome // its State.Machine is empty
	Size    uint64        // Size is the snapshot's length in bytes.
	Sum     uint32        // its CRC-32C
}

// Name returns the name of the snapshot.
func (o *Offer) Name() Name { return Name{o.Welcome.Slot, o.Size, o.Sum} }

// Want requests the chunk at Offset.
type Want struct {
	Name
	Offset uint64
	Length uint32 // 0 stands for PieceSize
}

// Piece is the response to a Want.
type Piece struct {
	Want
	Text string
}

// State is a Welcome that peers can fetch.
type State struct {
	Offer Offer
	text  io.ReaderAt
}

// NewState computes the checksum, which takes a while: 0.1 s for 1 GB.
func NewState(w paxos.Welcome) *State {
	text := w.State.Machine
	return StateIn(strings.NewReader(text), w, uint64(len(text)), sum(0, text))
}

// StateIn is NewState for a snapshot whose size and checksum are known.
func StateIn(text io.ReaderAt, w paxos.Welcome, size uint64, sum uint32) *State {
	w.State.Machine = ""
	return &State{Offer{Welcome: w, Size: size, Sum: sum}, text}
}

// Has reports whether w requests a chunk of this snapshot.
func (s *State) Has(w Want) bool { return w.Name == s.Offer.Name() && w.Offset < w.Size }

// Piece returns the chunk that w requests. It reports false if w is for another snapshot or the
// chunk cannot be read. [State.AppendPiece] does the same without a copy.
func (s *State) Piece(w Want) (p Piece, ok bool) {
	if !s.Has(w) {
		return Piece{}, false
	}
	text := s.AppendPiece(nil, w)
	if text == nil {
		return Piece{}, false
	}
	return Piece{w, string(text)}, true
}

// AppendPiece appends the chunk that w requests, for which Has must be true. It returns nil if the
// chunk cannot be read. Any goroutine may call it.
func (s *State) AppendPiece(b []byte, w Want) []byte {
	before, size := len(b), int(w.Answer())
	b = slices.Grow(b, size)[:before+size]
	if n, _ := s.text.ReadAt(b[before:], int64(w.Offset)); n < size {
		return nil
	}
	return b
}

// Answer returns the size of the requested chunk.
func (w Want) Answer() uint64 {
	return min(cmp.Or(uint64(w.Length), PieceSize), PieceSize, w.Size-w.Offset)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sum adds text to a checksum. It goes through a small buffer, so as not to copy the whole text.
func sum(of uint32, text string) uint32 {
	var part [16 << 10]byte
	for len(text) > 0 {
		n := copy(part[:], text)
		of, text = crc32.Update(of, castagnoli, part[:n]), text[n:]
	}
	return of
}
