package transport

import "sync"

// A sendBuffer holds bytes for a socket, in pieces of at most writeSize. A single slice would be
// copied as it grew, and each stream would keep the memory of its largest burst.
//
// Invariant: all pieces but the last are full.
type sendBuffer struct {
	head []byte   // the first piece, whose memory is kept
	tail [][]byte // further pieces, from piecePool
}

var piecePool = sync.Pool{New: func() any { return new([writeSize]byte) }}

func (b *sendBuffer) lastPiece() *[]byte {
	if len(b.tail) == 0 {
		return &b.head
	}
	return &b.tail[len(b.tail)-1]
}

func (b *sendBuffer) len() int { return len(b.tail)*writeSize + len(*b.lastPiece()) }

func (b *sendBuffer) appendFrame(payload []byte) {
	header := frameHeader(payload)
	b.append(header[:])
	b.append(payload)
}

func (b *sendBuffer) append(data []byte) {
	for {
		last := b.lastPiece()
		n := min(len(data), writeSize-len(*last))
		*last, data = append(*last, data[:n]...), data[n:]
		if len(data) == 0 {
			return
		}
		b.tail = append(b.tail, piecePool.Get().(*[writeSize]byte)[:0])
	}
}

// drain passes the bytes from an offset in head to write, and releases each piece as soon as it is
// written. Afterwards only the memory of head may be used.
func (b *sendBuffer) drain(offset int, write func([]byte) error) error {
	if offset < len(b.head) {
		if err := write(b.head[offset:]); err != nil {
			return err
		}
	}
	for i, piece := range b.tail {
		if err := write(piece); err != nil {
			return err
		}
		b.tail[i] = nil
		piecePool.Put((*[writeSize]byte)(piece[:writeSize]))
	}
	return nil
}
