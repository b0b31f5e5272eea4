package journal

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// This file reads a journal: the recorded inputs of one run of a node, which a checker replays.
//
// A journal is a magic line and a series of blocks, each with its length and checksum. The first
// block is the Header, and the others hold records. Most records are steps: one input of the
// paxos.Node, and a checksum of the writes, messages and responses that the input has caused.

// A Record is an input of a node, a client's call or response, or a marker. The comments say which
// fields each kind of record sets.
type Record struct {
	At  time.Time // At is the time on the node's clock.
	Sum uint32    // Sum is the checksum of a step's effects; 0 in Cancelled and in non-steps.

	Durable   *paxos.Durable  // Durable is the state from which the node started.
	Founds    bool            // Founds, with Durable, is set if the node was told to bootstrap.
	Contacts  []paxos.Address // Contacts is paxos.Config.Contacts: with Durable, or alone if it has changed.
	Message   []byte          // Message is a received message, in the encoding of package wire.
	From      paxos.Address   // From is the sender of Message.
	Timer     *paxos.Timer    // Timer is a timer that fired.
	Invoked   *Command        // Invoked is a command that was submitted.
	Cancelled *Command        // Cancelled is a command that was canceled, without its input.
	Removed   paxos.Address   // Removed is a member whose removal was requested.
	Written   paxos.Slot      // Written is the slot of a checkpoint written in the background.
	Window    *paxos.Slot     // Window, with Written, is the retained log if the driver chose it.
	DeferVote *bool           // DeferVote is a new value of paxos.Node.DeferVote.
	Read      uint64          // Read is the number of a read that began.
	Ahead     bool            // Ahead, with Read, marks a step of paxos.Node.AskAhead.
	Call      *Call           // Call is a client's call.
	Response  *Response       // Response is the response to a call.
	Synced    bool            // Synced marks that the writes of all earlier steps are durable.
	Ended     string          // Ended is the reason why recording stopped.
}

// Command is a client's command.
type Command struct {
	Client paxos.ClientID
	Seq    uint64
	Input  string
}

// Reader reads a journal. It holds one block at a time.
type Reader struct {
	name   string
	file   *os.File
	r      *bufio.Reader
	at     int64  // offset of the current block
	end    int64  // offset of the next block
	size   int64  // size of the file
	rest   []byte // the part of the current block that is not yet decoded
	block  []byte // the buffer that holds the current block's content
	header Header
	last   int64 // the time of the last record, in Unix nanoseconds
	err    error

	includeCalls bool
}

var errNoHeader = errors.New("journal is truncated: it has no header")

// Open reads the header of a journal.
func Open(path string) (*Reader, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	r := &Reader{name: path, file: file, r: bufio.NewReaderSize(file, 1<<16), end: int64(len(magic))}
	if err := r.readPreamble(); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return r, nil
}

func (r *Reader) readPreamble() error {
	info, err := r.file.Stat()
	if err != nil {
		return err
	}
	r.size = info.Size()
	first := make([]byte, len(magic))
	if n, err := io.ReadFull(r.r, first); string(first) != magic {
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		if string(first[:n]) == magic[:n] {
			return fmt.Errorf("%s: %w", r.name, errNoHeader)
		}
		return fmt.Errorf("%s: not a journal: it starts with %q instead of %q", r.name, first[:n], magic)
	}
	if err := r.readBlock(); err == io.EOF {
		return fmt.Errorf("%s: %w", r.name, errNoHeader)
	} else if err != nil {
		return err
	}
	b := wire.NewReader(r.rest)
	if r.header.Version = b.Number(); r.header.Version > wire.Version {
		return r.blockError(fmt.Errorf("written by a newer release: wire version is %d, but this one reads up to %d",
			r.header.Version, wire.Version))
	}
	if b.Err() == nil && r.header.Version < wire.OldestVersion {
		return r.blockError(fmt.Errorf("wire version %d is not supported: the oldest is %d",
			r.header.Version, wire.OldestVersion))
	}
	readHeader(b, &r.header)
	r.rest = nil
	if b.Err() == nil && b.Len() > 0 {
		return r.blockError(fmt.Errorf("%d trailing bytes in the header", b.Len()))
	}
	return r.blockError(b.Err())
}

func readHeader(b *wire.Reader, h *Header) {
	h.Cluster, h.Node, h.Config = b.Text(), paxos.Address(b.Byte()), paxos.ConfigID(b.Number())
	h.Members = readAddresses(b)
	h.CheckpointEvery, h.CheckpointBytes, h.Window = paxos.Slot(b.Number()), int(b.Number()), paxos.Slot(b.Number())
	h.Machine, h.Initial = b.Text(), b.Text()
	h.Alpha = paxos.Slot(b.Number())

	// A stored header may end before any of the remaining fields, which were added later.
	if b.Len() > 0 {
		h.Life = b.Number()
	}
	if b.Len() > 0 {
		h.Contacts = readAddresses(b)
	}
	if b.Len() > 0 {
		h.Roles = b.Number()
	}
	if b.Len() > 0 {
		h.CatchupWindow = int(b.Number())
	}
}

func readAddresses(b *wire.Reader) (list []paxos.Address) {
	for n := min(b.Number(), uint64(b.Len())); n > 0; n-- {
		list = append(list, paxos.Address(b.Byte()))
	}
	return list
}

// Header returns the journal's header.
func (r *Reader) Header() Header { return r.header }

// Size returns the size of the file when it was opened. The Reader ignores later records.
func (r *Reader) Size() int64 { return r.size }

// Ignored describes the incomplete block at the end of the file, once Next has returned io.EOF. It
// returns "" if there is none.
func (r *Reader) Ignored() string {
	if r.err != io.EOF || r.at == r.size {
		return ""
	}
	return fmt.Sprintf("%s: ignored the last %d bytes: the block is incomplete, as after a kill", r.name, r.size-r.at)
}

// Close closes the file.
func (r *Reader) Close() error { return r.file.Close() }

// Next returns the next record, or io.EOF. The record and its Message are valid
// until the next call.
func (r *Reader) Next() (Record, error) {
	for {
		for len(r.rest) == 0 && r.err == nil {
			r.err = r.readBlock()
		}
		if r.err != nil {
			return Record{}, r.err
		}
		record, err := r.decodeRecord()
		if r.err = r.blockError(err); r.err != nil || r.includeCalls || !record.IsCall() {
			return record, r.err
		}
	}
}

// readBlock reads the next block. An incomplete one at the end of the file was never flushed.
func (r *Reader) readBlock() error {
	r.at = r.end
	var head [blockHead]byte
	if r.size-r.at < blockHead {
		return io.EOF
	}
	if _, err := io.ReadFull(r.r, head[:]); err != nil {
		return r.blockError(err)
	}
	n := int64(binary.LittleEndian.Uint32(head[:]))
	want := binary.LittleEndian.Uint32(head[4:])
	if n == 0 { // No Recorder writes one, but eight zeros would pass the checksum.
		return r.blockError(errors.New("block is empty: the file is damaged"))
	}
	if r.end = r.at + blockHead + n; r.end > r.size {
		return cmp.Or(r.blockError(r.checkTornBlock(want)), io.EOF)
	}
	if int64(cap(r.block)) < n {
		r.block = make([]byte, n)
	}
	r.rest = r.block[:n]
	if _, err := io.ReadFull(r.r, r.rest); err != nil {
		return r.blockError(err)
	}
	if found := crc32.Checksum(r.rest, castagnoli); found != want {
		return r.blockError(fmt.Errorf("checksum mismatch in %d bytes: got %08x, want %08x", n, found, want))
	}
	return nil
}

// checkTornBlock reads the rest of a file whose current block seems to end beyond it. No checksum
// covers a block's length, so a damaged length looks the same, and would hide all later blocks. Two
// signs give it away: the block's checksum fits a shorter content, or a whole block ends the file.
func (r *Reader) checkTornBlock(want uint32) error {
	damaged := errors.New("block has a damaged length: it ends beyond the file, but whole blocks remain")
	var sum uint32
	var head uint64 // the last eight bytes, as the length and the checksum of a block
	next := make([]byte, 1)
	for rest := r.size - r.at - blockHead; rest > 0; {
		if _, err := io.ReadFull(r.r, next); err != nil {
			return err
		}
		rest--
		if sum = crc32.Update(sum, castagnoli, next); sum == want {
			return damaged
		}
		if head = head>>8 | uint64(next[0])<<56; rest > 0 && int64(uint32(head)) == rest {
			last := crc32.New(castagnoli)
			if _, err := io.Copy(last, io.NewSectionReader(r.file, r.size-rest, rest)); err != nil {
				return err
			}
			if last.Sum32() == uint32(head>>32) {
				return damaged
			}
		}
	}
	return nil
}

// blockError adds the file name and the current block's offset to an error.
func (r *Reader) blockError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: block at byte %d: %w", r.name, r.at, err)
}

// decodeRecord reads the next record of the block: a byte with its kind, a varint with the time
// since the previous record, four bytes with the length of its body, and that body.
func (r *Reader) decodeRecord() (record Record, err error) {
	k := kind(r.rest[0])
	elapsed, n := binary.Varint(r.rest[1:])
	if n <= 0 || len(r.rest) < 1+n+4 {
		return record, errors.New("truncated record header")
	}
	body := r.rest[1+n+4:]
	size := binary.LittleEndian.Uint32(r.rest[1+n:])
	if uint64(size) > uint64(len(body)) {
		return record, fmt.Errorf("record of %d bytes exceeds the remaining %d", size, len(body))
	}
	body, r.rest = body[:size], body[size:]
	r.last += elapsed
	record.At = time.Unix(0, r.last)
	// The records of these kinds end with the checksum of their step's effects.
	if started <= k && k <= invoked || k == removed || k == written || k == compacted || k == read || k == askedAhead {
		if len(body) < 4 {
			return record, errors.New("record is too short for its checksum")
		}
		record.Sum = binary.LittleEndian.Uint32(body[len(body)-4:])
		body = body[:len(body)-4]
	}
	err = record.decodeBody(k, body)
	if d := record.Durable; d != nil {
		record.Contacts = r.header.Contacts
		if d.Slot != 0 {
			d.State.Voters.Seat(r.header.Members)
		}
	}
	return record, err
}

func (record *Record) decodeBody(k kind, body []byte) error {
	if k == received {
		if len(body) < 2 {
			return errors.New("record is too short for a sender and a message")
		}
		record.From, record.Message = paxos.Address(body[0]), body[1:]
		return nil
	}
	b := wire.NewReader(body)
	switch k {
	case started:
		flags := b.Byte()
		d := b.Durable()
		d.Retained = flags&flagRetained != 0
		record.Durable, record.Founds = &d, flags&flagBootstrap != 0
	case fired:
		record.Timer = &paxos.Timer{Role: paxos.RoleID(b.Number()), Kind: paxos.TimerKind(b.Byte())}
	case invoked:
		record.Invoked = &Command{paxos.ClientID(b.Number()), b.Number(), b.Text()}
	case cancelled:
		record.Cancelled = &Command{paxos.ClientID(b.Number()), b.Number(), ""}
	case removed:
		record.Removed = paxos.Address(b.Byte())
	case written:
		record.Written = paxos.Slot(b.Number())
	case compacted:
		record.Written = paxos.Slot(b.Number())
		window := paxos.Slot(b.Number())
		record.Window = &window
	case voteDeferred:
		deferred := b.Byte() != 0
		record.DeferVote = &deferred
	case read, askedAhead:
		record.Read, record.Ahead = b.Number(), k == askedAhead
	case called:
		record.Call = &Call{Number: b.Number(), RequestID: b.Number(), Query: b.Byte() != 0, Input: b.Text()}
	case responded:
		record.Response = &Response{Number: b.Number(), Session: b.Number(), Seq: b.Number(), Status: b.Byte(),
			Output: b.Text()}
	case contacts:
		if record.Contacts = readAddresses(b); record.Contacts == nil {
			return errors.New("record has no contacts")
		}
	case synced:
		record.Synced = true
	case ended:
		record.Ended = b.Text()
	default:
		return fmt.Errorf("unknown record kind %d", k)
	}
	if b.Err() == nil && b.Len() > 0 {
		return fmt.Errorf("%d trailing bytes in the record", b.Len())
	}
	return b.Err()
}
