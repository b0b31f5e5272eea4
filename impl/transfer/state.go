package transfer

import (
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

const (
	PieceSize = 1_000_000 // bytes of each piece but the last: frames below 1 MiB share their memory
	Ahead     = 8         // pieces that a receiver asks for at once
	MaxSize   = 16 << 30  // bytes of the largest state
)

// Name identifies a state: a cluster has one in each slot. The checksum is for state machines that
// write the same state in two ways.
type Name struct {
	Slot paxos.Slot
	Size uint64
	Sum  uint32 // CRC-32C
}

// Offer is a Welcome, whose text can be fetched.
type Offer struct {
	Welcome paxos.Welcome // its State.Machine is empty
	Size    uint64        // of the text
	Sum     uint32        //
}

// Name returns the name of the state.
func (o *Offer) Name() Name { return Name{o.Welcome.Slot, o.Size, o.Sum} }

// Want asks for the piece at Offset.
type Want struct {
	Name
	Offset uint64
}

// Piece is the answer.
type Piece struct {
	Want
	Text string
}

// State is a Welcome that others can fetch.
type State struct {
	Offer Offer
	text  io.ReaderAt
}

// NewState computes the checksum, which takes a while: 0.1 s for 1 GB.
func NewState(w paxos.Welcome) *State {
	text := w.State.Machine
	return StateIn(strings.NewReader(text), w, uint64(len(text)), sum(0, text))
}

// StateIn is NewState for a text whose size and checksum are known.
func StateIn(text io.ReaderAt, w paxos.Welcome, size uint64, sum uint32) *State {
	w.State.Machine = ""
	return &State{Offer{Welcome: w, Size: size, Sum: sum}, text}
}

// Has says whether a question is about this state.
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

// AppendPiece appends the text that a question asks for, if Has is true for it. It returns nil if
// the text cannot be read. Any goroutine may call it.
func (s *State) AppendPiece(b []byte, w Want) []byte {
	before, size := len(b), int(w.Answer())
	b = slices.Grow(b, size)[:before+size]
	if n, _ := s.text.ReadAt(b[before:], int64(w.Offset)); n < size {
		return nil
	}
	return b
}

// Answer returns how many bytes the piece has.
func (w Want) Answer() uint64 { return min(PieceSize, w.Size-w.Offset) }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sum adds text to a checksum.
func sum(of uint32, text string) uint32 {
	var part [16 << 10]byte
	for len(text) > 0 {
		n := copy(part[:], text)
		of, text = crc32.Update(of, castagnoli, part[:n]), text[n:]
	}
	return of
}
