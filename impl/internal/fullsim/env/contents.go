package env

import (
	"io"
	"slices"
	"sort"
	"strings"

	"multipaxos/impl/member"
)

// Padding fills large commands and snapshots.
var Padding = strings.Repeat(".", 3*member.MaxCommand)

// ZeroPadding fills some commands of runs with Options.Zeros.
var ZeroPadding = strings.Repeat("\x00", 40<<10)

// contents are the bytes of a simulated file. Runs of padding take no memory, since allocating and
// copying it would be most of the cost of a run. Stored bytes are never overwritten.
type contents struct {
	extents []extent
	size    int
	spare   []byte // unused memory; the data of the last extent end where it begins
}

// An extent is a part of a file that ends at offset end.
type extent struct {
	end  int
	data []byte // nil: padding
}

const block = 1 << 10

func (c *contents) append(b []byte) {
	for len(b) > 0 {
		n := 0
		for n+block <= len(b) && string(b[n:n+block]) == Padding[:block] {
			n += block
		}
		if n > 0 {
			c.size += n
			c.extents = append(c.extents, extent{end: c.size})
			b = b[n:]
			continue
		}

		n = min(block, len(b))
		if len(c.spare) < n {
			c.spare = make([]byte, max(n, min(c.size, 16*block)))
			c.extents = append(c.extents, extent{data: c.spare[:0]})
		} else if c.extents[len(c.extents)-1].data == nil {
			c.extents = append(c.extents, extent{data: c.spare[:0]})
		}

		last := &c.extents[len(c.extents)-1]
		c.size += n
		last.end = c.size
		last.data = append(last.data, b[:n]...)
		c.spare = c.spare[n:]
		b = b[n:]
	}
}

// ReadAt implements io.ReaderAt.
func (c *contents) ReadAt(b []byte, offset int64) (n int, err error) {
	at := int(offset)
	i := sort.Search(len(c.extents), func(i int) bool { return c.extents[i].end > at })
	for n < len(b) && i < len(c.extents) {
		e := &c.extents[i]
		copied := 0
		if e.data != nil {
			copied = copy(b[n:], e.data[len(e.data)-(e.end-at):])
		} else {
			copied = copy(b[n:], Padding[:min(e.end-at, len(Padding))])
		}
		n += copied
		at += copied
		if at == e.end {
			i++
		}
	}
	if n < len(b) {
		err = io.EOF
	}
	return n, err
}

// bytes returns a copy of the bytes from an offset on.
func (c *contents) bytes(from int) []byte {
	b := make([]byte, c.size-from)
	_, _ = c.ReadAt(b, int64(from)) // b fits
	return b
}

// prefix returns the first size bytes. Appending to either value does not affect the other.
func (c *contents) prefix(size int) contents {
	if size == 0 {
		return contents{}
	}
	i := sort.Search(len(c.extents), func(i int) bool { return c.extents[i].end >= size })
	extents := slices.Clone(c.extents[:i+1])
	last := &extents[i]
	if last.data != nil {
		last.data = slices.Clip(last.data[:len(last.data)-(last.end-size)])
	}
	last.end = size
	return contents{extents: extents, size: size}
}

// rewrite replaces the bytes from an offset on by what edit makes of them.
func (c *contents) rewrite(from int, edit func(b []byte) []byte) {
	b := edit(c.bytes(from))
	*c = c.prefix(from)
	c.append(b)
}
