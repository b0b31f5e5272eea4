package linear

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"multipaxos/checker/internal/rescue"
	"multipaxos/internal/text/strictjson"
	"multipaxos/internal/text/textfile"
)

// This file reads the format that file.go describes. It is strict, because a field that was
// silently skipped could hide a violation. A line in the layout of Write takes the fast path in
// fastparse.go, and any other line goes through a JSON decoder here.

// ReadFile reads a history file.
func ReadFile(path string) (*History, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return Read(file, path)
}

// Read parses a history strictly: each line is an object with exactly the fields of its kind.
// Errors start with `name:line: `. Use Validate to check the order of the events.
//
// The first line is the header. The events are call, return, retry, abandon (the client gave up),
// decided (a slot of the log) and note; see [Event]. Times are nanoseconds, for display only. The
// last line needs no newline, but if its object is incomplete, the file counts as truncated.
//
//   - In version 1, each return names the slot that executed the command. The slots give an order,
//     so checking takes linear time.
//   - Version 2 may omit all slots. Decided events then supply them, or else only the responses are
//     checked.
//   - Version 3 is version 1 with reads that bypass the log. Their return has "before" in place of
//     "slot": the read saw the state before that slot.
//
// If the initial state is not UTF-8, the header's "initial" is "see run.initial_base64", and its
// "run" has the state under the key "initial_base64".
//
// The machines are this project's bank and kv, those of [Define], and the models of `check
// history`. That command's models kv, bank and bank-with-debts are called store, accounts and
// accounts-debts here, and its set has insert in place of add.
func Read(r io.Reader, name string) (*History, error) {
	h := &History{Name: name}
	lines := bufio.NewReaderSize(textfile.NewReader(r), MaxLine+1)
	version, firstBlank := 0, 0 // firstBlank is the number of the first blank line, or 0.
	size := int64(0)
	for number := 1; ; number++ {
		line, err := readLine(lines)
		switch size += int64(len(line)) + 1; {
		case err == io.EOF && version > 0:
			return h, nil
		case err == io.EOF:
			err = errors.New("empty file: the header line is missing")
		case err != nil: // It is returned below.
		case size > maxBytes:
			err = errTooLarge
		case number > 1 && len(bytes.TrimSpace(line)) == 0:
			firstBlank = cmp.Or(firstBlank, number)
			continue
		case firstBlank > 0:
			number, err = firstBlank, errors.New("blank line: only the last lines may be blank")
		case number == 1:
			if version, err = h.readHeader(line); err != nil {
				err = fmt.Errorf("header: %w", err)
			}
		default:
			err = h.readEvent(line, version)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, number, err)
		}
	}
}

// readLine returns the next line without its newline, valid until the next call, or io.EOF.
func readLine(r *bufio.Reader) ([]byte, error) {
	line, err := r.ReadSlice('\n')
	if err == io.EOF && json.Valid(line) {
		err = nil // no proper prefix of an object is valid, so the line is complete
	}
	switch {
	case err == bufio.ErrBufferFull:
		return nil, fmt.Errorf("line is longer than %d bytes", MaxLine)
	case err == io.EOF && len(line) > 0:
		return nil, fmt.Errorf("file is truncated: no newline after %.60q", line)
	case err != nil:
		return nil, err
	case !utf8.Valid(line):
		return nil, errors.New("line is not UTF-8")
	}
	return bytes.TrimSuffix(line, []byte("\n")), nil
}

func (h *History) readEvent(line []byte, version int) error {
	if len(h.Events) == maxEvents {
		return fmt.Errorf("more than %d events", maxEvents)
	}
	e, isCanonical := parseCanonical(string(line)) // The event's fields share this one allocation.
	if !isCanonical {
		var err error
		if e, err = parseEvent(line); err != nil {
			return err
		}
	}
	if version != versionWithoutSlots && lacksSlot(e) {
		return errors.New(`return has no "slot" field, which is optional only in version 2`)
	}
	if version != versionWithReads && isRead(e) {
		return errors.New(`return has a "before" field, which requires version 3`)
	}
	h.Events = append(h.Events, e)
	return nil
}

func (h *History) readHeader(line []byte) (version int, err error) {
	defer rescue.Caught(&err)
	var head header
	// A member is removed once it is read, so those that remain are missing from the line.
	members := map[string]any{"format": &head.Format, "version": &head.Version, "machine": &head.Machine,
		"initial": &head.Initial, "nodes": &head.Nodes, "seed": &head.Seed, "run": &head.Run}
	d := strictjson.NewDecoder(bytes.NewReader(line))
	rescue.Check(d.Object(func(key string) error {
		member := members[key]
		if delete(members, key); member == nil {
			return fmt.Errorf("unknown field %.60q", key)
		}
		if key == "run" {
			head.Run = map[string]string{}
			return readTexts(d, head.Run)
		}
		return readValue(d, key, member)
	}))
	for _, key := range []string{"format", "version", "machine", "initial", "seed"} {
		if members[key] != nil {
			fail("missing field %q", key)
		}
	}
	rescue.Check(d.End())
	if head.Format != Format || head.Version < Version || head.Version > versionWithReads {
		fail("unsupported format %.60q version %d: this program reads %q versions %d to %d", head.Format,
			head.Version, Format, Version, versionWithReads)
	}
	head.decodeInitial()
	h.Header = Header{head.Machine, head.Initial, head.Nodes, head.Seed, head.Run}
	return head.Version, nil
}

// fail aborts the parsing of a line with a panic, which rescue.Caught turns into an error.
func fail(format string, args ...any) { rescue.Fail(fmt.Errorf(format, args...)) }

// readTexts reads an object whose values are strings.
func readTexts(d strictjson.Decoder, texts map[string]string) error {
	return d.Object(func(key string) error {
		token, err := d.Token()
		if err == nil && token.Kind() != jsontext.KindString {
			return fmt.Errorf("field %.60q must be a string, not %v", key, token)
		}
		texts[key] = token.String()
		return err
	})
}

// readValue reads the value of a key. It rejects null, which encoding/json would skip.
func readValue(d strictjson.Decoder, key string, to any) error {
	var raw json.RawMessage
	if err := d.Decode(&raw); err != nil {
		return err
	}
	if string(raw) == "null" {
		return fmt.Errorf("field %q must not be null", key)
	}
	if err := json.Unmarshal(raw, to); err != nil {
		return fmt.Errorf("field %q: %w", key, err)
	}
	return nil
}

func parseEvent(line []byte) (e Event, err error) {
	defer rescue.Caught(&err)
	var seen [fieldCount]bool
	d := strictjson.NewDecoder(bytes.NewReader(line))
	rescue.Check(d.Object(func(key string) error {
		f := slices.Index(fieldNames[:], key)
		if f < 0 {
			return fmt.Errorf("unknown field %.60q", key)
		}
		seen[f] = true
		token, err := d.Token()
		if err == nil && !e.set(field(f), token) {
			return fmt.Errorf("field %q must be %s, not %.60q", key, field(f).typeName(), token.String())
		}
		return err
	}))
	rescue.Check(d.End())
	if e.Kind == Return {
		isSlotZero, isBeforeZero := seen[fieldSlot] && e.Slot == 0, seen[fieldBefore] && e.Before == 0
		if isSlotZero || isBeforeZero {
			fail("return names slot 0: slots start at 1")
		}
		if seen[fieldSlot] && seen[fieldBefore] {
			fail("return has both \"slot\" and \"before\"")
		}
		seen[fieldSlot], seen[fieldBefore] = true, true // Both are optional.
	}
	checkFields(e.Kind, seen)
	return e, nil
}

// set stores a token in the event's field. It reports false for a value that the field cannot have.
func (e *Event) set(f field, token jsontext.Token) bool {
	text, isText, isNumber := token.String(), token.Kind() == jsontext.KindString, token.Kind() == jsontext.KindNumber
	var err error
	switch {
	case f == fieldEvent && isText:
		e.Kind = kindNamed(text)
		return e.Kind != 0
	case f == fieldTime && isNumber:
		var nanoseconds int64
		nanoseconds, err = strconv.ParseInt(text, 10, 64)
		e.Time = time.Duration(nanoseconds)
	case e.number(f) != nil && isNumber:
		*e.number(f), err = strconv.ParseUint(text, 10, 64)
	case e.text(f) != nil && isText:
		*e.text(f) = text
	default:
		return false
	}
	return err == nil
}

func (f field) typeName() string {
	switch f {
	case fieldEvent:
		return "call, return, retry, abandon, decided or note"
	case fieldTime:
		return "an integer number of nanoseconds"
	case fieldClient, fieldSeq, fieldSlot, fieldBefore:
		return "a non-negative integer"
	}
	return "a string"
}

// kindNamed returns 0 for an unknown name.
func kindNamed(name string) Kind { return Kind(max(0, slices.Index(kindNames[:], name))) }

// checkFields aborts unless the fields that were seen are exactly those of the kind of event.
func checkFields(kind Kind, seen [fieldCount]bool) {
	if !seen[fieldEvent] || !seen[fieldTime] {
		fail(`missing field "event" or "time"`)
	}
	seen[fieldEvent], seen[fieldTime] = false, false
	for _, f := range fieldsOf[kind] {
		if !seen[f] {
			fail("missing field %q of %v", fieldNames[f], kind)
		}
		seen[f] = false
	}
	if f := slices.Index(seen[:], true); f >= 0 {
		fail("field %q is not allowed in %v", fieldNames[f], kind)
	}
}
