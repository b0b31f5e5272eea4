package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// Two records tie a store, the application's database, to the write-ahead log. The log's checkpoint
// holds a reference, which is the number of the store's directory. Each commit of the store holds a
// mark, which says to which log the store belongs, and which slots it has applied.

// referencePrefix begins with a byte that begins no snapshot. Releases that know no stores therefore
// refuse a log with a reference.
const referencePrefix = "\x00store "

// Reference returns what a checkpoint holds in place of a snapshot if the state is in a store.
func Reference(number uint64) string { return referencePrefix + strconv.FormatUint(number, 10) }

// Referred returns the number of the store that a checkpoint's snapshot refers to, if it does.
func Referred(snapshot string) (number uint64, ok bool) {
	text, ok := strings.CutPrefix(snapshot, referencePrefix)
	if !ok {
		return 0, false
	}
	return storedirs.ParseNumber(text)
}

// A Mark is what a commit stores besides the application's changes.
type Mark struct {
	Disk   paxos.DiskID // the ID of the log that the store belongs to
	Number uint64       // the number of the store's directory
	// Commits counts the store's commits. It makes each mark differ from the last, so that no
	// database can skip the commit, and with it the fsync.
	Commits uint64

	Slot  paxos.Slot  // the store has applied the slots below this one
	State paxos.State // the replicated state without the application's; see batch.Machine.Head
}

const (
	markFormat       = 1
	markChecksumSize = 4
)

// Encode returns the argument of Store.Commit:
//
//	4 bytes    the CRC-32C of the rest, little-endian
//	1 byte     markFormat
//	4 varints  Disk, Number, Commits and Slot
//	the rest   State, as package wire encodes it; the mark of a bootstrap has no voters
func (m *Mark) Encode() string {
	b := append(make([]byte, markChecksumSize, 256+len(m.State.Machine)), markFormat)
	for _, n := range []uint64{uint64(m.Disk), m.Number, m.Commits, uint64(m.Slot)} {
		b = wire.AppendNumber(b, n)
	}
	b = wire.AppendState(b, &m.State)
	binary.LittleEndian.PutUint32(b, crc32.Checksum(b[markChecksumSize:], base.Castagnoli))
	return string(b)
}

// DecodeMark is the inverse of Encode.
func DecodeMark(text string) (m Mark, err error) {
	b := []byte(text)
	switch {
	case len(b) == 0:
		return m, errors.New("it has no mark, so it is empty or was never committed")
	case len(b) <= markChecksumSize ||
		binary.LittleEndian.Uint32(b) != crc32.Checksum(b[markChecksumSize:], base.Castagnoli):
		return m, errors.New("its mark is corrupt")
	case b[markChecksumSize] != markFormat:
		return m, fmt.Errorf("its mark has format %d, which only a later release can read", b[markChecksumSize])
	}

	r := wire.NewReader(b[markChecksumSize+1:])
	m = Mark{Disk: paxos.DiskID(r.Number()), Number: r.Number(), Commits: r.Number(), Slot: paxos.Slot(r.Number()),
		State: r.State()}
	if err := r.Err(); err != nil {
		return Mark{}, fmt.Errorf("its mark is corrupt: %w", err)
	}
	return m, nil
}
