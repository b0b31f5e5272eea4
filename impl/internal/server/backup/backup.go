// Package backup reads and writes the backup format: a state machine's snapshot with the machine's
// name and version, the snapshot's length, and a checksum. docs/reference/files.md specifies it.
package backup

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
)

const (
	magic     = "multipaxos backup "
	format    = 1
	maxHeader = 4096
)

// Header describes the snapshot in a backup.
type Header struct {
	Machine string `json:"machine"` // name of the state machine; empty if unknown
	Version uint64 `json:"version"` // the state machine's version; 0 if unknown
	Length  int64  `json:"length"`  // the snapshot's length in bytes

	Generation uint64 `json:"generation,omitzero"` // the number of restores that led to the cluster
	Local      bool   `json:"local,omitzero"`      // taken without a quorum, so possibly out of date
}

func (h Header) line() []byte {
	fields, _ := json.Marshal(h) // strings and numbers always encode
	return fmt.Appendf(nil, "%s%d %s\n", magic, format, fields)
}

// CheckMachine returns an error if the backup is of another state machine. An empty name matches
// any.
func (h Header) CheckMachine(name string) error {
	if h.Machine != "" && name != "" && h.Machine != name {
		return fmt.Errorf("backup is of another state machine: got %q, want %q", h.Machine, name)
	}
	return nil
}

// Size returns the number of bytes that Write writes for h.
func (h Header) Size() int64 { return int64(len(h.line())) + h.Length + int64(trailerSize) }

const trailerSize = len("\nsha256 \n") + 2*sha256.Size

func trailer(sum hash.Hash) []byte { return fmt.Appendf(nil, "\nsha256 %x\n", sum.Sum(nil)) }

// Write writes a backup of the snapshot that write produces, which must have h.Length bytes. After
// an error the output lacks its checksum, so it cannot be restored.
func Write(w io.Writer, h Header, write func(io.Writer) error) error {
	line, sum := h.line(), sha256.New()
	if len(line) > maxHeader {
		return fmt.Errorf("state machine name is too long: %d bytes", len(h.Machine))
	}
	out := io.MultiWriter(w, sum)
	if _, err := out.Write(line); err != nil {
		return err
	}
	body := &countingWriter{w: out}
	if err := write(body); err != nil {
		return err
	}
	if body.err != nil {
		return body.err
	}
	if body.n != h.Length {
		return fmt.Errorf("snapshot length: got %d bytes, want %d", body.n, h.Length)
	}
	_, err := w.Write(trailer(sum))
	return err
}

// countingWriter also keeps the first error, which a state machine may have ignored.
type countingWriter struct {
	w   io.Writer
	n   int64
	err error
}

func (c *countingWriter) Write(b []byte) (n int, err error) {
	if c.err == nil {
		n, c.err = c.w.Write(b)
		c.n += int64(n)
	}
	return n, c.err
}

// A Reader yields the snapshot in a backup. It returns io.EOF only after it has verified the length
// and the checksum, so callers must read to the end before they rely on the snapshot.
type Reader struct {
	io.Reader
	Header

	// Bare reports that the input is a snapshot without header and checksum, as earlier releases
	// wrote it. Header is then zero.
	Bare bool
}

// ErrEmpty is returned for an input of zero bytes, which a failed backup often leaves behind.
var ErrEmpty = errors.New("backup is empty")

// NewReader reads the header of a backup. If r is a *Reader, it returns r.
func NewReader(r io.Reader) (*Reader, error) {
	if opened, ok := r.(*Reader); ok {
		return opened, nil
	}
	in := bufio.NewReaderSize(&stickyReader{r: r}, maxHeader)
	start, err := in.Peek(len(magic))
	switch {
	case err != nil && err != io.EOF:
		return nil, err
	case len(start) == 0:
		return nil, ErrEmpty
	case !resemblesMagic(start):
		return &Reader{Reader: in, Bare: true}, nil
	}
	line, err := in.ReadSlice('\n')
	if err == io.EOF {
		return nil, errors.New("backup is truncated: it ends within its header")
	} else if err != nil && err != bufio.ErrBufferFull {
		return nil, err
	}
	h, err := parseHeader(line)
	if err != nil {
		return nil, err
	}
	v := &verifier{in: in, sum: sha256.New(), length: h.Length}
	v.sum.Write(line)
	return &Reader{Reader: &stickyReader{r: v}, Header: h}, nil
}

// WithContext returns a reader that fails once ctx is done. A *Reader stays one.
func WithContext(ctx context.Context, r io.Reader) io.Reader {
	if opened, ok := r.(*Reader); ok {
		return &Reader{contextReader{ctx, opened}, opened.Header, opened.Bare}
	}
	return contextReader{ctx, r}
}

type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (c contextReader) Read(b []byte) (int, error) {
	if err := context.Cause(c.ctx); err != nil {
		return 0, err
	}
	return c.r.Read(b)
}

// resemblesMagic reports whether start is the magic string, truncated or with up to two damaged
// bytes. Such input must not pass for a bare snapshot, which nothing verifies.
func resemblesMagic(start []byte) bool {
	if len(start) < len(magic) {
		return string(start) == magic[:len(start)]
	}
	different := 0
	for i := range len(magic) {
		if start[i] != magic[i] {
			different++
		}
	}
	return different <= 2
}

func parseHeader(line []byte) (h Header, err error) {
	var found int
	if _, err := fmt.Sscanf(string(line), magic+"%d", &found); err == nil && found > format {
		return h, fmt.Errorf("backup has format %d, which needs a newer binary", found)
	}
	fields, ok := bytes.CutPrefix(line, fmt.Appendf(nil, "%s%d ", magic, format))
	if !ok || json.Unmarshal(fields, &h) != nil || h.Length < 0 {
		return h, fmt.Errorf("backup is corrupt: invalid header %.100q", line)
	}
	return h, nil
}

// verifier reads a snapshot and then checks the trailer.
type verifier struct {
	in           *bufio.Reader
	sum          hash.Hash
	length, read int64
}

func (v *verifier) Read(b []byte) (int, error) {
	if v.read == v.length {
		return 0, v.finish()
	}
	n, err := v.in.Read(b[:min(int64(len(b)), v.length-v.read)])
	v.sum.Write(b[:n])
	v.read += int64(n)
	if err == io.EOF {
		err = fmt.Errorf("backup is truncated: it has %d of %d bytes", v.read, v.length)
	}
	return n, err
}

// finish returns io.EOF if the input ends with the right trailer.
func (v *verifier) finish() error {
	got, err := v.in.Peek(trailerSize + 1)
	switch {
	case err != nil && err != io.EOF:
		return err
	case len(got) < trailerSize:
		return errors.New("backup is truncated: it ends before the end of its checksum")
	case !bytes.Equal(got[:trailerSize], trailer(v.sum)):
		return errors.New("backup is corrupt: checksum mismatch")
	case len(got) > trailerSize:
		return errors.New("backup is corrupt: data follows its checksum")
	}
	return io.EOF
}

// stickyReader repeats its first error, so that a state machine that swallows the error does not
// hide it from the next reader.
type stickyReader struct {
	r   io.Reader
	err error
}

func (s *stickyReader) Read(b []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.r.Read(b)
	}
	return n, s.err
}
