package journal

import (
	"bufio"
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

// Record is an input of a node, or a mark. Exactly one of the fields from Durable to Ended is set.
type Record struct {
	At  time.Time // on the node's clock
	Sum uint32    // of the step's effects; not with Cancelled, Call, Response, Synced and Ended

	Durable   *paxos.Durable  // the node started from it,
	Founds    bool            // to found the cluster
	Contacts  []paxos.Address // it knew these others, as in paxos.Config
	Message   []byte          // the node received it, as package wire writes it,
	From      paxos.Address   // from this member
	Timer     *paxos.Timer    // it went off
	Invoked   *Command
	Cancelled *Command      // without its input
	Removed   paxos.Address // an operator wants this member to leave
	Written   paxos.Slot    // the node got the state after the slots below, for a checkpoint
	Read      uint64        // a read with this number began
	Call      *Call
	Response  *Response
	Synced    bool   // the disk holds the writes of all steps before
	Ended     string // why the recording of this life ended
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
	at     int64 // where the block in memory begins
	end    int64 // and where it ends
	size   int64 // of the file
	rest   []byte
	block  []byte
	header Header
	last   int64
	err    error

	includeCalls bool
}

// Open reads the header of a journal.
func Open(path string) (*Reader, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	r := &Reader{name: path, file: file, r: bufio.NewReaderSize(file, 1<<16), end: int64(len(magic))}
	if err := r.open(); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return r, nil
}

func (r *Reader) open() error {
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
		return fmt.Errorf("%s: want a journal, which begins with %q, found %q", r.name, magic, first[:n])
	}
	if err := r.readBlock(); err == io.EOF {
		return fmt.Errorf("%s: want a header, found the end of the file", r.name)
	} else if err != nil {
		return err
	}
	b := wire.NewReader(r.rest)
	if r.header.Version = b.Number(); r.header.Version > wire.Version {
		return r.wrong(fmt.Errorf("want values of version %d or older, found version %d: a newer program wrote them",
			wire.Version, r.header.Version))
	}
	readHeader(b, &r.header)
	r.rest = nil
	if b.Err() == nil && b.Len() > 0 {
		return r.wrong(fmt.Errorf("want the end of the header, found %d more bytes", b.Len()))
	}
	return r.wrong(b.Err())
}

func readHeader(b *wire.Reader, h *Header) {
	h.Cluster, h.Node, h.Config = b.Text(), paxos.Address(b.Byte()), paxos.ConfigID(b.Number())
	h.Members = readAddresses(b)
	h.CheckpointEvery, h.CheckpointBytes, h.Window = paxos.Slot(b.Number()), int(b.Number()), paxos.Slot(b.Number())
	h.Machine, h.Initial = b.Text(), b.Text()
	if h.Version >= 3 {
		h.Alpha = paxos.Slot(b.Number())
	}
	if b.Len() > 0 { // earlier programs did not number lives
		h.Life = b.Number()
	}
	if b.Len() > 0 { // earlier programs had no contacts
		h.Contacts = readAddresses(b)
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
		record, err := r.next()
		if r.err = r.wrong(err); r.err != nil || r.includeCalls || !record.IsCall() {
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
		return r.wrong(err)
	}
	n := int64(binary.LittleEndian.Uint32(head[:]))
	if r.end = r.at + blockHead + n; r.end > r.size {
		return io.EOF
	}
	if int64(cap(r.block)) < n {
		r.block = make([]byte, n)
	}
	r.rest = r.block[:n]
	if _, err := io.ReadFull(r.r, r.rest); err != nil {
		return r.wrong(err)
	}
	want, found := binary.LittleEndian.Uint32(head[4:]), crc32.Checksum(r.rest, castagnoli)
	if found != want {
		return r.wrong(fmt.Errorf("want a block of %d bytes with the checksum %08x, found %08x: the file was changed",
			n, want, found))
	}
	return nil
}

// wrong says in which block of the file an error is.
func (r *Reader) wrong(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: block at byte %d: %w", r.name, r.at, err)
}

// next reads the next record of the block.
func (r *Reader) next() (record Record, err error) {
	k := kind(r.rest[0])
	step, n := binary.Varint(r.rest[1:])
	if n <= 0 || len(r.rest) < 1+n+4 {
		return record, errors.New("want a record with a time and a length, found the end of the block")
	}
	body := r.rest[1+n+4:]
	size := binary.LittleEndian.Uint32(r.rest[1+n:])
	if uint64(size) > uint64(len(body)) {
		return record, fmt.Errorf("want a record of %d bytes, found %d", size, len(body))
	}
	body, r.rest = body[:size], body[size:]
	r.last += step
	record.At = time.Unix(0, r.last)
	if started <= k && k <= invoked || k == removed || k == written || k == read {
		if len(body) < 4 {
			return record, errors.New("want a record with a checksum, found none")
		}
		record.Sum = binary.LittleEndian.Uint32(body[len(body)-4:])
		body = body[:len(body)-4]
	}
	err = record.read(k, body)
	if d := record.Durable; d != nil {
		record.Contacts = r.header.Contacts
		if d.Slot != 0 {
			d.State.Voters.Seat(r.header.Members)
		}
	}
	return record, err
}

func (record *Record) read(k kind, body []byte) error {
	if k == received {
		if len(body) < 2 {
			return errors.New("want a message and its sender, found none")
		}
		record.From, record.Message = paxos.Address(body[0]), body[1:]
		return nil
	}
	b := wire.NewReader(body)
	switch k {
	case started:
		record.Founds = b.Byte() != 0
		d := b.Durable()
		record.Durable = &d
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
	case read:
		record.Read = b.Number()
	case called:
		record.Call = &Call{Number: b.Number(), RequestID: b.Number(), Query: b.Byte() != 0, Input: b.Text()}
	case responded:
		record.Response = &Response{Number: b.Number(), Session: b.Number(), Seq: b.Number(), Status: b.Byte(),
			Output: b.Text()}
	case synced:
		record.Synced = true
	case ended:
		record.Ended = b.Text()
	default:
		return fmt.Errorf("want a record of kind %d to %d, found kind %d", started, responded, k)
	}
	if b.Err() == nil && b.Len() > 0 {
		return fmt.Errorf("want the end of the record, found %d more bytes", b.Len())
	}
	return b.Err()
}
