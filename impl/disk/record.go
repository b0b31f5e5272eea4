package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
)

// This file frames the log's records, and tells a torn record from a corrupt one.
//
// A record is a header with a length and two checksums, its content, and an end mark; doc.go has
// the layout. A segment is a file of records. A record is torn if a crash has interrupted its
// write, so that it lacks its end or a whole sector. Only the last record can be torn, and nothing
// has depended on it, so it may be dropped. Any other damage is corruption: synced data is lost,
// and the log must not open.

const (
	headerSize = 12
	alignment  = 16   // records begin at multiples of this, so that no header lies in two sectors
	sector     = 512  // bytes that a disk writes atomically
	endMark    = 0xff // the last byte of a record, which tells it from unused space
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// headerChecksum returns the checksum of a header's first 8 bytes. It includes the record's
// position and the checksum of the segment's first record, so the header is valid in one place
// only.
func headerChecksum(header []byte, firstSum uint32, at int) uint32 {
	return checksum(header[:8]) ^ firstSum ^ uint32(at)
}

// seal completes a record for position at: it fills in the header, and adds the end mark and
// padding. The argument has room for the header, and then the content.
func seal(record []byte, firstSum uint32, at int) ([]byte, error) {
	content := record[headerSize:]
	if uint64(len(content)) > math.MaxUint32 {
		return nil, fmt.Errorf("record of %d bytes exceeds the limit of 4 GiB", len(content))
	}

	binary.LittleEndian.PutUint32(record, uint32(len(content)))
	binary.LittleEndian.PutUint32(record[4:], checksum(content))
	binary.LittleEndian.PutUint32(record[8:], headerChecksum(record, firstSum, at))
	record = append(record, endMark)
	return append(record, make([]byte, aligned(len(record))-len(record))...), nil
}

// checksumOf returns the checksum of a record's content.
func checksumOf(record []byte) uint32 { return binary.LittleEndian.Uint32(record[4:]) }

func aligned(n int) int { return (n + alignment - 1) &^ (alignment - 1) }

// A segment is a file of records that is being read.
type segment struct {
	bytes []byte
	first uint32
}

// header returns where the record at a position ends, and the checksum of its content. Ok is false
// if no record was written there, or its header is damaged.
func (s *segment) header(at int) (end int, sum uint32, ok bool) {
	if len(s.bytes)-at < headerSize {
		return 0, 0, false
	}
	h := s.bytes[at:][:headerSize]
	size := binary.LittleEndian.Uint32(h)
	if size == 0 || headerChecksum(h, s.first, at) != binary.LittleEndian.Uint32(h[8:]) {
		return 0, 0, false
	}
	return at + headerSize + int(size) + 1, checksumOf(h), true
}

// record returns the content of the record at a position, and where the next one begins. Ok is
// false if there is no complete record.
func (s *segment) record(at int) (content []byte, next int, ok bool) {
	end, sum, ok := s.header(at)
	if !ok || end > len(s.bytes) || s.bytes[end-1] != endMark {
		return nil, 0, false
	}
	content = s.bytes[at+headerSize : end-1]
	return content, aligned(end), checksum(content) == sum
}

// nextIntact returns the offset of the first intact record after the damaged one at an offset.
func (s *segment) nextIntact(at int) (next int, ok bool) {
	next = at + alignment
	if end, _, hasHeader := s.header(at); hasHeader {
		next = aligned(end)
	}
	for ; next < len(s.bytes); next += alignment {
		if _, _, ok := s.record(next); ok {
			return next, true
		}
	}
	return 0, false
}

// damage returns the error for an offset without an intact record. It is nil if a crash explains
// it: the last record was not synced, and lacks its end or a sector.
func (s *segment) damage(at int) error {
	if next, ok := s.nextIntact(at); ok {
		return fmt.Errorf("byte %d: corrupt record, synced before the intact one at byte %d", at, next)
	}

	end, sum, hasHeader := s.header(at)
	const smallestRecord = headerSize + 2 // one byte of content, and the end mark
	unwritten := len(s.bytes)-at < smallestRecord || isZero(s.bytes[at:][:headerSize])
	switch {
	case unwritten, hasHeader && s.torn(at, end) && !s.hasSuccessor(end):
		return nil
	case !hasHeader:
		return fmt.Errorf("byte %d: invalid record header %x", at, s.bytes[at:][:headerSize])
	}
	return fmt.Errorf("byte %d: corrupt record: got checksum %08x, want %08x", at,
		checksum(s.bytes[at+headerSize:end-1]), sum)
}

// hasSuccessor reports whether anything was written where the record after end would begin. Even a
// damaged record there shows that the earlier one was synced.
func (s *segment) hasSuccessor(end int) bool {
	rest := s.bytes[min(aligned(end), len(s.bytes)):]
	return !isZero(rest[:min(headerSize, len(rest))])
}

// torn reports whether the file ends within a record, or one of the record's sectors
// was never written.
func (s *segment) torn(at, end int) bool {
	for end <= len(s.bytes) && at < end {
		next := min(end, (at/sector+1)*sector)
		if isZero(s.bytes[at:next]) {
			return true
		}
		at = next
	}
	return end > len(s.bytes)
}

// resemblesTorn reports whether damage to one byte could make a record, written at an offset, look
// torn. That is so if the application's data fill one of its sectors with zeros, or almost. The
// record's partial sectors do not matter, because they hold its header or its end mark.
func resemblesTorn(record []byte, at int) bool {
	firstBoundary := -at & (sector - 1)
	for i := firstBoundary; i+sector <= len(record); i += sector {
		s := record[i : i+sector]
		worthCounting := s[0] == 0 || s[1] == 0
		if worthCounting && bytes.Count(s, []byte{0}) >= sector-1 {
			return true
		}
	}
	return false
}

func isZero(b []byte) bool {
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}
