// Package cowmap implements a sorted map with cheap copy-on-write forks, for state machines that
// consume snapshots in the background.
package cowmap

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"iter"
	"slices"
)

// Table is a map from names to values, sorted by name. The zero Table is empty.
type Table[V any] struct{ pages []page[V] }

// A page holds 1 to pageSize adjacent rows.
type page[V any] struct {
	rows   []Row[V]
	shared bool // a fork refers to the rows, so they are copied before a write
}

// Row is a value with its name.
type Row[V any] struct {
	Name  string
	Value V
}

const pageSize = 1024

// find returns the page and index at which a name is stored, or would be inserted.
func (t *Table[V]) find(name string) (p, i int, found bool) {
	if len(t.pages) == 0 {
		return 0, 0, false
	}
	next := 1 // the first page that starts after the name
	for high := len(t.pages); next < high; {
		if middle := int(uint(next+high) >> 1); t.pages[middle].rows[0].Name <= name {
			next = middle + 1
		} else {
			high = middle
		}
	}
	p = next - 1
	rows := t.pages[p].rows
	for high := len(rows); i < high; {
		if middle := int(uint(i+high) >> 1); rows[middle].Name < name {
			i = middle + 1
		} else {
			high = middle
		}
	}
	return p, i, i < len(rows) && rows[i].Name == name
}

// Get returns the value of a name, and whether there is one.
func (t *Table[V]) Get(name string) (v V, found bool) {
	if p, i, found := t.find(name); found {
		return t.pages[p].rows[i].Value, true
	}
	return v, false
}

// At returns a pointer to the value of a name, or nil. It is valid until the table is forked, or
// gets or loses a row.
func (t *Table[V]) At(name string) *V {
	if p, i, found := t.find(name); found {
		return &t.writablePage(p).rows[i].Value
	}
	return nil
}

// Put adds a row, or replaces its value.
func (t *Table[V]) Put(name string, v V) {
	p, i, found := t.find(name)
	switch {
	case found:
		t.writablePage(p).rows[i].Value = v
		return
	case len(t.pages) == 0:
		t.pages = append(t.pages, page[V]{})
	case len(t.pages[p].rows) == pageSize && i == pageSize && p == len(t.pages)-1:
		t.pages = append(t.pages, page[V]{rows: make([]Row[V], 0, pageSize)})
		p, i = p+1, 0
	case len(t.pages[p].rows) == pageSize:
		rows := t.pages[p].rows
		t.pages = slices.Insert(t.pages, p+1, page[V]{rows: slices.Clone(rows[pageSize/2:])})
		t.pages[p] = page[V]{rows: slices.Clone(rows[:pageSize/2])}
		if i > pageSize/2 {
			p, i = p+1, i-pageSize/2
		}
	}
	pg := t.writablePage(p)
	pg.rows = slices.Insert(pg.rows, i, Row[V]{name, v})
}

// Delete removes a row, if it is there.
func (t *Table[V]) Delete(name string) {
	p, i, found := t.find(name)
	if !found {
		return
	}
	if pg := t.writablePage(p); len(pg.rows) > 1 {
		pg.rows = slices.Delete(pg.rows, i, i+1)
	} else {
		t.pages = slices.Delete(t.pages, p, p+1)
	}
}

// writablePage returns page p, which it first copies if a fork shares it.
func (t *Table[V]) writablePage(p int) *page[V] {
	pg := &t.pages[p]
	if pg.shared {
		*pg = page[V]{rows: slices.Clone(pg.rows)}
	}
	return pg
}

// Append adds rows after all others. They must be sorted, and the table takes ownership of them.
func (t *Table[V]) Append(rows []Row[V]) {
	for some := range slices.Chunk(rows, pageSize) {
		t.pages = append(t.pages, page[V]{rows: some})
	}
}

// Last returns the last name, or "" if there is no row.
func (t *Table[V]) Last() string {
	if len(t.pages) == 0 {
		return ""
	}
	rows := t.pages[len(t.pages)-1].rows
	return rows[len(rows)-1].Name
}

// Len counts the rows.
func (t *Table[V]) Len() (n int) {
	for i := range t.pages {
		n += len(t.pages[i].rows)
	}
	return n
}

// All yields the rows.
func (t *Table[V]) All() iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for i := range t.pages {
			for _, r := range t.pages[i].rows {
				if !yield(r.Name, r.Value) {
					return
				}
			}
		}
	}
}

// Equal reports whether two tables have the same rows.
func Equal[V comparable](a, b *Table[V]) bool {
	if a.Len() != b.Len() {
		return false
	}
	p, i := 0, 0 // in b
	for name, value := range a.All() {
		if b.pages[p].rows[i] != (Row[V]{name, value}) {
			return false
		}
		if i++; i == len(b.pages[p].rows) {
			p, i = p+1, 0
		}
	}
	return true
}

// Clone returns a copy that shares no rows with t.
func (t *Table[V]) Clone() Table[V] {
	pages := slices.Clone(t.pages)
	for i := range pages {
		pages[i] = page[V]{rows: slices.Clone(pages[i].rows)}
	}
	return Table[V]{pages}
}

// Fork returns a read-only copy that any goroutine may use. It costs 32 bytes per page, plus a copy
// of each page that the table modifies later.
func (t *Table[V]) Fork() Table[V] {
	for i := range t.pages {
		t.pages[i].shared = true
	}
	return Table[V]{slices.Clone(t.pages)}
}

// The rest of this file helps such state machines to write and read their snapshots as streams.

// Writer has the common methods of *strings.Builder and *bufio.Writer.
type Writer interface {
	io.Writer
	io.StringWriter
	io.ByteWriter
}

// Stream returns a function that calls write with a buffered Writer, and returns its first error.
func Stream(write func(text Writer)) func(io.Writer) error {
	return func(w io.Writer) error {
		text := bufio.NewWriterSize(w, 1<<16)
		write(text)
		return text.Flush()
	}
}

// ReadFields reads space-separated fields in chunks that end at a field boundary, so that a large
// input need not fit in memory. It passes the first chunk to first, and the others to next.
func ReadFields(text io.Reader, first, next func(fields string) error) error {
	chunk, size, consume := make([]byte, 1<<16), 0, first
	for {
		n, err := text.Read(chunk[size:])
		size += n
		switch {
		case err == io.EOF:
			return consume(string(chunk[:size]))
		case err != nil:
			return err
		case size < len(chunk):
			continue
		}
		end := bytes.LastIndexByte(chunk, ' ')
		if end < 0 {
			return fmt.Errorf("field exceeds %d bytes: %.60q", len(chunk), chunk)
		}
		if err := consume(string(chunk[:end])); err != nil {
			return err
		}
		size, consume = copy(chunk, chunk[end+1:]), next
	}
}
