package linear

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"unicode/utf8"

	"multipaxos/internal/text/strictjson"
	"multipaxos/internal/text/textfile"
)

// A history file is NDJSON: a header, and then one JSON object on each line for each event. This
// file defines the fields of those lines, and writes them. [Read] describes the format for users.

// The header of a history file names Format and one of these versions.
const (
	Format              = "multipaxos-history"
	Version             = 1 // Each response names its slot.
	versionWithoutSlots = 2 // Responses may omit the slot, which real clients do not know.
	versionWithReads    = 3 // Like Version, with reads that bypass the log.
)

// Limits of a file, which bound the memory of Read.
const (
	MaxLine         = 1 << 20 // MaxLine is in bytes, without the newline.
	maxEvents       = 10_000_000
	maxBytes  int64 = 2 << 30
)

var errTooLarge = fmt.Errorf("file is larger than the limit of %d GiB", maxBytes>>30)

// A field is a member of a line's JSON object. Fields are written in this order.
type field uint8

const (
	fieldEvent field = iota
	fieldTime
	fieldClient
	fieldSeq
	fieldSlot
	fieldBefore
	fieldNode
	fieldInput
	fieldOutput
	fieldKind
	fieldText
	fieldCount
)

var fieldNames = [fieldCount]string{"event", "time", "client", "seq", "slot", "before", "node", "input",
	"output", "kind", "text"}

// fieldsOf lists the fields of each kind of event, besides event and time.
var fieldsOf = [...][]field{
	Call:    {fieldClient, fieldSeq, fieldNode, fieldInput},
	Return:  {fieldClient, fieldSeq, fieldSlot, fieldBefore, fieldNode, fieldOutput}, // only one of slot and before
	Retry:   {fieldClient, fieldSeq, fieldNode},
	Abandon: {fieldClient, fieldSeq},
	Decided: {fieldClient, fieldSeq, fieldSlot, fieldInput},
	Note:    {fieldNode, fieldKind, fieldText},
}

// header is the first line of a file.
type header struct {
	Format  string            `json:"format"`
	Version int               `json:"version"`
	Machine string            `json:"machine"`
	Initial string            `json:"initial"`
	Nodes   []string          `json:"nodes,omitempty"`
	Seed    uint64            `json:"seed"`
	Run     map[string]string `json:"run,omitempty"`
}

// A JSON string holds only UTF-8, but a snapshot may have any bytes. Such an initial state goes, in
// base64, into the header's "run": a map of metadata, in which every version of the format allows
// any key.
const (
	binaryInitialKey = "initial_base64"
	binaryInitial    = "see run." + binaryInitialKey // stands in for the state
)

func (h *header) encodeInitial() {
	if utf8.ValidString(h.Initial) {
		return
	}
	run := map[string]string{}
	maps.Copy(run, h.Run)
	run[binaryInitialKey] = base64.StdEncoding.EncodeToString([]byte(h.Initial))
	h.Initial, h.Run = binaryInitial, run
}

func (h *header) decodeInitial() {
	encoded, ok := h.Run[binaryInitialKey]
	if !ok || h.Initial != binaryInitial {
		return
	}
	state, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		fail("field %q: %w", binaryInitialKey, err)
	}
	h.Initial = string(state)
	if delete(h.Run, binaryInitialKey); len(h.Run) == 0 {
		h.Run = nil
	}
}

// Write writes a history as NDJSON, with times in nanoseconds. It rejects a history that would not
// survive a round trip through Read.
func Write(w io.Writer, h *History) error {
	buffered := bufio.NewWriterSize(w, 1<<16)
	version := Version
	switch {
	case slices.ContainsFunc(h.Events, isRead):
		version = versionWithReads
	case slices.ContainsFunc(h.Events, lacksSlot):
		version = versionWithoutSlots
	}
	head := header{Format, version, h.Machine, h.Initial, h.Nodes, h.Seed, h.Run}
	head.encodeInitial()
	line, err := strictjson.Marshal(head)
	if err == nil {
		err = writeLine(buffered, line)
	}
	if err != nil {
		return fmt.Errorf("writing the header of a history: %w", err)
	}
	if len(h.Events) > maxEvents {
		return fmt.Errorf("writing a history: %d events exceed the limit of %d", len(h.Events), maxEvents)
	}
	size := int64(len(line)) + 1
	for i := range h.Events {
		if line, err = appendEvent(line[:0], &h.Events[i]); err == nil {
			err = writeLine(buffered, line)
		}
		if size += int64(len(line)) + 1; size > maxBytes {
			err = errTooLarge
		}
		if err != nil {
			return fmt.Errorf("writing event %d of a history: %w", i, err)
		}
	}
	return buffered.Flush()
}

// WriteFile writes a history to a file atomically.
func WriteFile(path string, h *History) error {
	return textfile.WriteWith(path, func(w io.Writer) error { return Write(w, h) })
}

func writeLine(w *bufio.Writer, line []byte) error {
	if len(line) > MaxLine {
		return fmt.Errorf("line of %d bytes exceeds the limit of %d", len(line), MaxLine)
	}
	if _, err := w.Write(line); err != nil {
		return err
	}
	return w.WriteByte('\n')
}

func appendEvent(line []byte, e *Event) ([]byte, error) {
	if e.Kind < Call || e.Kind > Note {
		return nil, fmt.Errorf("unknown kind of event: %v", e.Kind)
	}
	line = append(append(append(line, `{"event":"`...), kindNames[e.Kind]...), `","time":`...)
	line = strconv.AppendInt(line, int64(e.Time), 10)
	for _, f := range fieldsOf[e.Kind] {
		if f.optional(e.Kind) && *e.number(f) == 0 {
			continue
		}
		line = append(append(append(line, `,"`...), fieldNames[f]...), `":`...)
		if number := e.number(f); number != nil {
			line = strconv.AppendUint(line, *number, 10)
			continue
		}
		var err error
		if line, err = appendText(line, *e.text(f)); err != nil {
			return nil, fmt.Errorf("%s %.60q is not UTF-8", fieldNames[f], *e.text(f))
		}
	}
	return append(line, '}'), nil
}

// appendText appends a JSON string, with a fast path for printable ASCII.
func appendText(line []byte, text string) ([]byte, error) {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			quoted, err := strictjson.Marshal(text)
			return append(line, quoted...), err
		}
	}
	return append(append(append(line, '"'), text...), '"'), nil
}

// optional reports whether a line may omit the field. A response names at most one slot.
func (f field) optional(k Kind) bool { return k == Return && (f == fieldSlot || f == fieldBefore) }

// lacksSlot reports whether an event is a response that names no slot.
func lacksSlot(e Event) bool { return e.Kind == Return && e.Slot == 0 && e.Before == 0 }

// isRead reports whether an event is the response to a read that bypassed the log.
func isRead(e Event) bool { return e.Before != 0 }

// number returns the member of the event that holds a field, or nil unless that is a number.
func (e *Event) number(f field) *uint64 {
	switch f {
	case fieldClient:
		return &e.Client
	case fieldSeq:
		return &e.Seq
	case fieldSlot:
		return &e.Slot
	case fieldBefore:
		return &e.Before
	}
	return nil
}

// text returns the member of the event that holds a field, or nil unless that is a string.
func (e *Event) text(f field) *string {
	switch f {
	case fieldNode:
		return &e.Node
	case fieldInput:
		return &e.Input
	case fieldOutput:
		return &e.Output
	case fieldKind:
		return &e.Note
	case fieldText:
		return &e.Text
	}
	return nil
}
