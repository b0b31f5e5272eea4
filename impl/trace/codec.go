package trace

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/bits"
	"strconv"
	"unicode/utf8"

	"multipaxos/impl/paxos"
)

// A codec encodes and decodes the lines of a trace, which are JSON. This file has its primitives,
// such as numbers, strings and lists. schema.go and delta.go build the lines from them.
//
// Each type has one function that "codes" its values, in both directions. When writing, the
// function appends the value to the line. When reading, it reads the value, and fails at the first
// byte that writing would not have produced. So every value has exactly one encoding, and the
// encoder and decoder cannot diverge. An unknown, missing, misplaced or repeated field is an error
// at its position. The codec is also several times faster than encoding/json, with which the tests
// compare it.
type codec struct {
	header   Header
	states   [paxos.MaxAddress + 1]State // the nodes' states after the last line
	line     []byte                      // the line written so far, or the whole line to read
	at       int                         // index of the next byte to read
	reading  bool                        // the direction: decoding if set, and otherwise encoding
	err      error                       // the first error; it ends reading
	scratch  State                       // buffer for decoded state changes; it has every role
	to       []paxos.Address             // buffer for the receivers of a sent message
	message  Message                     // buffer for a sent message
	proposed paxos.Proposal              // buffer for the proposal that is being coded
	decided  paxos.Slots[paxos.Proposal] // proposals that a Replica learned in the last event
}

// startDecoding begins to decode a line, given without its newline.
func (c *codec) startDecoding(line []byte) {
	if c.scratch.Acceptor == nil {
		c.scratch = State{Acceptor: new(paxos.Acceptor), Replica: new(paxos.Replica), Leader: new(paxos.Leader),
			Scout: new(paxos.Scout), Bootstrap: new(paxos.Bootstrap), Seed: new(paxos.Seed)}
	}
	c.line, c.at, c.reading, c.err = line, 0, true, nil
}

// finishDecoding checks that the whole line was read.
func (c *codec) finishDecoding() error {
	if c.at < len(c.line) {
		c.fail("the end of the line")
	}
	return c.err
}

// encodeLine returns the line that code writes, with its newline. The line is valid until the next
// call.
func (c *codec) encodeLine(code func()) ([]byte, error) {
	c.line, c.reading, c.err = c.line[:0], false, nil
	code()
	c.line = append(c.line, '\n')
	if c.err == nil && len(c.line) > lineLimit(c.line) {
		c.err = fmt.Errorf("line of %d bytes exceeds the limit of %d", len(c.line), lineLimit(c.line))
	}
	return c.line, c.err
}

// setError records the first error, and ends decoding.
func (c *codec) setError(err error) {
	if c.err == nil {
		c.err = err
	}
	if c.reading {
		c.at = len(c.line)
	}
}

// fail reports a syntax error at the current position.
func (c *codec) fail(expected string) { c.failAt(c.at, expected) }

func (c *codec) failAt(at int, expected string) {
	c.setError(fmt.Errorf("byte %d: expected %s near %s", at+1, expected, excerpt(c.line, at)))
}

// consume skips s, and reports whether the input continued with it.
func (c *codec) consume(s string) bool {
	if end := c.at + len(s); end <= len(c.line) && string(c.line[c.at:end]) == s {
		c.at = end
		return true
	}
	return false
}

// delim codes one fixed byte.
func (c *codec) delim(b byte) {
	switch {
	case !c.reading:
		c.line = append(c.line, b)
	case c.at < len(c.line) && c.line[c.at] == b:
		c.at++
	default:
		c.fail("`" + string(rune(b)) + "`")
	}
}

func (c *codec) open()  { c.delim('{') }
func (c *codec) close() { c.delim('}') }

// atFirst reports whether the next value is the first in its object or list.
func (c *codec) atFirst() bool {
	at := len(c.line)
	if c.reading {
		at = c.at
	}
	return at > 0 && (c.line[at-1] == '{' || c.line[at-1] == '[')
}

// field codes the name of a field, after a comma unless it is the first, and reports whether the
// field is present. Encoding writes it if present or required is set. Decoding fails if a required
// field is missing.
func (c *codec) field(name string, present, required bool) bool {
	switch {
	case c.reading:
		present = c.nextField(name)
		if !present && required {
			c.failField(name)
		}
	case present || required:
		present = true
		if !c.atFirst() {
			c.line = append(c.line, ',')
		}
		c.line = append(c.line, '"')
		c.line = append(c.line, name...)
		c.line = append(c.line, `":`...)
	}
	return present
}

// isNext reports whether a field with this name comes next.
func (c *codec) isNext(name string) bool {
	at := c.at
	defer func() { c.at = at }()
	return c.nextField(name)
}

// nextField reads the name of a field, and returns false if another one comes next.
func (c *codec) nextField(name string) bool {
	at, n := c.at, len(name)
	if !c.atFirst() {
		if at >= len(c.line) || c.line[at] != ',' {
			return false
		}
		at++
	}
	rest := c.line[at:]
	if len(rest) < n+3 || rest[1] != name[0] || string(rest[1:n+1]) != name || rest[0] != '"' ||
		rest[n+1] != '"' || rest[n+2] != ':' {
		return false
	}
	c.at = at + n + 3
	return true
}

func (c *codec) failField(name string) {
	want := `"` + name + `":`
	if !c.atFirst() {
		want = "," + want
	}
	c.fail("`" + want + "`")
}

// key codes the name of a required field.
func (c *codec) key(name string) { c.field(name, true, true) }

// beginObject opens an object, which finishObject closes. An empty object is omitted unless it is
// required.
func (c *codec) beginObject(name string, required bool) (start int, present bool) {
	start = len(c.line)
	if !c.field(name, true, required) {
		return start, false
	}
	c.open()
	return start, true
}

// finishObject closes the object that began at start. If the object is empty and not required,
// encoding removes it again, and decoding rejects it.
func (c *codec) finishObject(start int, required bool) {
	switch {
	case required || !c.atFirst():
		c.close()
	case c.reading:
		c.fail("a field")
	default:
		c.line = c.line[:start]
	}
}

// more reports whether a list or object has another element, and codes the comma before it. When
// decoding, it looks for the closing bracket. When encoding, the caller gives the answer in
// present.
func (c *codec) more(closing byte, present bool) bool {
	if c.reading {
		present = c.err == nil && (c.at == len(c.line) || c.line[c.at] != closing)
	}
	if present && !c.atFirst() {
		c.delim(',')
	}
	return present && c.err == nil
}

// list codes a list.
func list[E any](c *codec, l *[]E, element func(*codec, *E)) {
	c.delim('[')
	for i := 0; c.more(']', i < len(*l)); i++ {
		if c.reading {
			var next E
			*l = append(*l, next)
		}
		element(c, &(*l)[i])
	}
	c.delim(']')
}

// optional codes a field that is omitted when it is zero.
func optional[T comparable](c *codec, name string, v *T, code func(*codec, *T)) {
	var zero T
	if c.field(name, *v != zero, false) {
		at := c.at
		code(c, v)
		c.expectAt(at, *v != zero, "a nonzero value (zero fields are omitted)")
	}
}

// optionalList codes a field that is omitted when the list is empty.
func optionalList[E any](c *codec, name string, l *[]E, element func(*codec, *E)) {
	if c.field(name, len(*l) > 0, false) {
		at := c.at
		list(c, l, element)
		c.expectAt(at, len(*l) > 0, "a non-empty list")
	}
}

// nullList codes a field that is null when the list is nil.
func nullList[E any, L ~[]E](c *codec, name string, l *L, element func(*codec, *E)) {
	c.key(name)
	if c.null(*l == nil) {
		return
	}
	items := []E(*l)
	if c.reading {
		items = []E{}
	}
	list(c, &items, element)
	*l = items
}

// null reports whether the value is null. When encoding, it writes null if isNull is set.
func (c *codec) null(isNull bool) bool {
	if c.reading {
		return c.consume("null")
	}
	if isNull {
		c.line = append(c.line, "null"...)
	}
	return isNull
}

// expectAt fails at an earlier position unless ok is set. It does nothing when encoding.
func (c *codec) expectAt(at int, ok bool, expected string) {
	if c.reading && !ok {
		c.failAt(at, expected)
	}
}

type integers interface {
	~int | ~int64 | ~uint32 | ~uint64
}

// integer codes a number. Reading rejects negative ones.
func integer[T integers](c *codec, v *T) {
	if !c.reading {
		if *v < 0 {
			c.line = strconv.AppendInt(c.line, int64(*v), 10)
		} else {
			c.line = strconv.AppendUint(c.line, uint64(*v), 10)
		}
		return
	}
	at := c.at
	n := c.digits()
	*v = T(n)
	if *v < 0 || uint64(*v) != n {
		c.failAt(at, "a smaller integer")
	}
}

// digits reads an integer.
func (c *codec) digits() (n uint64) {
	at := c.at
	for ; c.at < len(c.line) && '0' <= c.line[c.at] && c.line[c.at] <= '9'; c.at++ {
		digit := uint64(c.line[c.at] - '0')
		lastDigitOverflows := n == math.MaxUint64/10 && digit > math.MaxUint64%10
		if n > math.MaxUint64/10 || lastDigitOverflows {
			c.failAt(at, "a smaller integer")
			return 0
		}
		n = n*10 + digit
	}
	hasLeadingZero := c.at > at+1 && c.line[at] == '0'
	if c.at == at || hasLeadingZero {
		c.failAt(at, "a non-negative integer")
	}
	return n
}

// number codes a required field with a number.
func number[T integers](c *codec, name string, v *T) {
	c.key(name)
	integer(c, v)
}

func (c *codec) boolean(v *bool) {
	switch {
	case !c.reading:
		c.line = strconv.AppendBool(c.line, *v)
	case c.consume("true"):
		*v = true
	case c.consume("false"):
		*v = false
	default:
		c.fail("true or false")
	}
}

// address codes a node ID: "N1", or "" for none.
func (c *codec) address(a *paxos.Address) {
	at := c.at
	c.delim('"')
	n := uint64(*a)
	if c.reading && c.consume(`"`) {
		*a = 0
		return
	}
	if n > 0 || c.reading {
		c.delim('N')
		integer(c, &n)
	}
	c.delim('"')
	c.expectAt(at, 0 < n && n <= uint64(paxos.MaxAddress), expectedAddress)
	*a = paxos.Address(n)
}

var expectedAddress = fmt.Sprintf("a node ID from \"N1\" to \"N%d\"", paxos.MaxAddress)

// addresses codes a set as an ascending list.
func (c *codec) addresses(set *paxos.Addresses) {
	remaining := *set
	if c.reading {
		*set = 0
	}
	c.delim('[')
	for c.more(']', remaining != 0) {
		at, a := c.at, paxos.Address(bits.TrailingZeros64(uint64(remaining)))
		c.address(&a)
		c.expectAt(at, *set>>a == 0, "node IDs in ascending order")
		*set = set.With(a)
		remaining &= remaining - 1
	}
	c.delim(']')
}

// plain is the set of bytes that need no escape in a string.
var plain = func() (is [256]bool) {
	for b := byte(' '); b < utf8.RuneSelf; b++ {
		is[b] = !bytes.ContainsRune([]byte(`"\<>&`), rune(b))
	}
	return is
}()

// text codes a string, with the escapes of encoding/json.
func (c *codec) text(s *string) {
	if c.reading {
		*s = c.readText()
		return
	}
	i := 0
	for i < len(*s) && plain[(*s)[i]] {
		i++
	}
	switch {
	case i == len(*s):
		c.line = append(c.line, '"')
		c.line = append(c.line, *s...)
		c.line = append(c.line, '"')
	case utf8.ValidString(*s):
		c.line = append(c.line, quoted(*s)...)
	case !c.header.Before(2): // since version 2 of the format
		c.line = appendBytes(c.line, *s)
	default:
		c.setError(fmt.Errorf("string is not valid UTF-8 near %q", (*s)[max(0, i-20):min(len(*s), i+20)]))
	}
}

// quoted returns s as encoding/json writes it.
func quoted(s string) []byte {
	data, err := json.Marshal(s)
	if err != nil {
		panic(fmt.Sprintf("trace: cannot encode %q as JSON: %v", s, err))
	}
	return data
}

func (c *codec) readText() string {
	at := c.at
	c.delim('"')
	for c.at < len(c.line) && plain[c.line[c.at]] {
		c.at++
	}
	isPlain := c.at < len(c.line) && c.line[c.at] == '"'
	for ; c.at < len(c.line) && c.line[c.at] != '"'; c.at++ {
		if c.line[c.at] == '\\' {
			c.at++
		}
	}
	c.at = min(c.at, len(c.line))
	c.delim('"')
	if c.err != nil {
		return ""
	}
	if isPlain {
		return string(c.line[at+1 : c.at-1])
	}
	return c.unquote(at)
}

// unquote decodes the string whose opening quote is at index at, and checks that it is escaped as
// encoding/json would.
func (c *codec) unquote(at int) (s string) {
	found := c.line[at:c.at]
	if !c.header.Before(2) && bytes.Contains(found, []byte(invalidByteEscape)) {
		s, ok := readBytes(found)
		c.expectAt(at, ok, "a canonically escaped string")
		return s
	}
	if err := json.Unmarshal(found, &s); err != nil {
		c.failAt(at, fmt.Sprintf("a JSON string (%v)", err))
	} else if want := quoted(s); !bytes.Equal(found, want) {
		c.failAt(at, "the canonical string "+excerpt(want, 0))
	}
	return s
}

// textField codes a required string field.
func (c *codec) textField(name string, s *string) {
	c.key(name)
	c.text(s)
}

// slots codes a table indexed by slot.
func slots[T any](c *codec, table *paxos.Slots[T], value func(*codec, *T)) {
	var v T
	c.delim('[')
	for i := 0; c.more(']', i < table.Len()); i++ {
		at, slot, last := c.at, paxos.Slot(0), table.Last()
		if !c.reading {
			var stored *T
			slot, stored = table.At(i)
			v = *stored
		}
		c.open()
		number(c, "slot", &slot)
		c.key("value")
		value(c, &v)
		c.close()
		if c.expectAt(at, slot > last, "slots in ascending order"); c.reading && c.err == nil {
			table.Put(slot, v)
		}
	}
	c.delim(']')
}
