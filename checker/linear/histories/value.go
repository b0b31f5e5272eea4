package histories

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/rescue"
	"multipaxos/internal/text/strictjson"
)

// This file parses EDN and JSON into one representation of values.

// kind is the kind of a value.
type kind uint8

const (
	nothing kind = iota
	boolean
	number
	text
	name // a keyword or a symbol
	list
	table // alternating keys and values
	set
	unclear // an ambiguous value, such as 010; it is an error only if an operation uses it
)

var collectionNames = [...]string{list: "list", table: "map", set: "set"}

// value is one value of EDN or JSON.
type value struct {
	kind  kind
	marks uint32 // a checksum of the details that word ignores, such as tags; see merged.go
	text  string
	items []value
	line  int
}

// marked returns v with one more detail that its word ignores.
func (v value) marked(detail string) value {
	v.marks = crc32.Update(v.marks, crc32.IEEETable, []byte(detail))
	return v
}

func stringValue(s string) value  { return value{kind: text, text: s} }
func booleanValue(b bool) value   { return value{kind: boolean, text: strconv.FormatBool(b)} }
func listOf(items ...value) value { return value{kind: list, items: items} }

// has reports whether a table has a field, even one that is nil.
func (v value) has(key string) bool {
	_, known := v.get(key)
	return known
}

// get returns a member of a table. A keyword and a text are the same key.
func (v value) get(key string) (member value, known bool) {
	if v.kind == table {
		for i := 0; i+1 < len(v.items); i += 2 {
			if k := &v.items[i]; k.text == key && (k.kind == name || k.kind == text) {
				return v.items[i+1], true
			}
		}
	}
	return value{line: v.line}, false
}

// unclear returns the first unclear value within this one.
func (v value) unclear() (found value, is bool) {
	for _, item := range v.items {
		if found, is := item.unclear(); is {
			return found, true
		}
	}
	return v, v.kind == unclear
}

// nested returns the number of values within this one.
func (v value) nested() int {
	n := len(v.items)
	for _, item := range v.items {
		n += item.nested()
	}
	return n
}

// path follows the keys through tables.
func (v value) path(keys ...string) value {
	for _, key := range keys {
		v, _ = v.get(key)
	}
	return v
}

// word returns the word for a value: equal values have equal words. So have the values of different
// types that merged.go lists.
func (v value) word() string {
	switch v.kind {
	case nothing:
		return optext.Nil
	case boolean, number:
		return v.text
	case text, name, unclear:
		return optext.Quote(v.text)
	}
	words := make([]string, len(v.items))
	for i := range v.items {
		words[i] = v.items[i].word()
	}
	switch v.kind {
	case set:
		slices.Sort(words)
	case table:
		pairs := make([]string, 0, len(words)/2)
		for pair := range slices.Chunk(words, 2) {
			pairs = append(pairs, pair[0]+" "+pair[1])
		}
		slices.Sort(pairs)
		return optext.Map(pairs...)
	}
	return optext.List(words...)
}

// key is like word for a value that is used as a key. JSON keys are always strings, so "0" equals
// 0.
func (v value) key() string {
	if v.kind == text {
		if canonical, ok := numeral(v.text); ok && canonical == v.text {
			return v.text
		}
	}
	return v.word()
}

// String shows a value in messages.
func (v value) String() string {
	if v.kind == name {
		return ":" + v.text
	}
	return fmt.Sprintf("%.60s", v.word())
}

// reader reads the values of a text one after the other.
type reader struct {
	file  string
	text  string
	at    int
	line  int
	json  bool // colons separate, and all names are in quotes
	depth int  // values that enclose the one being read
	count int  // values read since the current operation began

	format     historyformat.Format
	unfinished []value // the items of the enclosing collections
	places     *places // nil if lines are those of the file
	*intake

	unendedLine int // the last line of a Jepsen text if it has no newline, or else 0
}

// fail aborts parsing. The exported function that started it returns the error.
func (r *reader) fail(line int, format string, arguments ...any) {
	if line > 0 && line == r.unendedLine && !strings.HasSuffix(format, "truncated") {
		format += "; the line has no newline, so the file may be truncated"
	}
	rescue.Fail(fmt.Errorf("%s: %s", r.where(line), optext.Printable(fmt.Sprintf(format, arguments...))))
}

// skipSpace skips separators: white space, commas and comments.
func (r *reader) skipSpace() {
	for r.at < len(r.text) {
		switch c := r.text[r.at]; {
		case c == '\n':
			r.line++
		case c == ' ' || c == '\t' || c == '\r' || c == ',' || c == '\f':
		case c == ':' && r.json:
		case c == ';' && !r.json:
			// A carriage return ends a comment too, or it would hide the lines that end in one.
			if length := strings.IndexAny(r.text[r.at:], "\r\n"); length >= 0 {
				r.at += length
			} else {
				r.at = len(r.text)
			}
			continue
		case strings.HasPrefix(r.text[r.at:], "#_") && !r.json: // EDN's discard
			r.at += 2
			r.value()
			continue
		default:
			return
		}
		r.at++
	}
}

// more reports whether there is another value.
func (r *reader) more() bool {
	r.skipSpace()
	return r.at < len(r.text)
}

// Limits of one operation in a file.
const (
	maxDepth  = 100     // nested collections, tags, metadata and discards
	maxValues = 1 << 22 // values, including those in collections
)

// value reads the next value.
func (r *reader) value() value {
	if r.depth++; r.depth > maxDepth {
		r.fail(r.line, "values are nested more than %d deep", maxDepth)
	}
	if r.count++; r.count > maxValues {
		r.fail(r.line, "operation contains more than %d values", maxValues)
	}
	v := r.parseValue()
	r.depth--
	return v
}

// tryValue is like value, but returns a syntax error instead of aborting.
func (r *reader) tryValue() (v value, err error) {
	defer rescue.Caught(&err)
	return r.value(), nil
}

func (r *reader) parseValue() value {
	if !r.more() {
		r.fail(r.line, "unexpected end of file")
	}
	line, rest := r.line, r.text[r.at:]
	switch c := rest[0]; {
	case c == '{':
		return r.items(table, 1, '}')
	case c == '[':
		return r.items(list, 1, ']')
	case c == '(' && !r.json:
		return r.items(list, 1, ')')
	case c == '"':
		return r.quoted()
	case c == '}' || c == ']' || c == ')':
		r.fail(line, "unexpected %q", c)
	case r.json:
	case strings.HasPrefix(rest, "#{"):
		return r.items(set, 2, '}')
	case strings.HasPrefix(rest, "#<"): // Old versions of Clojure print objects like this.
		return r.object()
	case strings.HasPrefix(rest, "##") || strings.HasPrefix(rest, "#'"): // ##Inf, or the name of a variable
		word := rest[:2] + atom(rest[1:])[1:]
		r.at += len(word)
		return value{kind: name, text: word, line: line}
	case c == '^': // Metadata precedes the value.
		r.at++
		r.value()
		return r.value()
	case c == '#': // A tag precedes the value.
		tag := atom(rest)
		r.at += len(tag)
		return r.value().marked(tag)
	}
	word := atom(rest)
	r.at += len(word)
	return r.atom(word, line)
}

// atom returns the characters up to the next one that cannot be part of a name or a number.
func atom(rest string) string {
	first := 1
	if rest[0] == '\\' && len(rest) > 1 { // a character, perhaps one that ends names
		_, size := utf8.DecodeRuneInString(rest[1:])
		first += size
	}
	if end := strings.IndexAny(rest[first:], " \t\r\n\f,;\"()[]{}"); end >= 0 {
		return rest[:end+first]
	}
	return rest
}

// object reads a printed object, such as #<Server n1 <up>>.
func (r *reader) object() value {
	depth := 0
	for i, c := range r.text[r.at:] {
		switch c {
		case '<':
			depth++
		case '>':
			depth--
		}
		if depth == 0 && i > 0 {
			v := value{kind: name, text: r.text[r.at : r.at+i+1], line: r.line}
			r.line += strings.Count(v.text, "\n")
			r.at += i + 1
			return v
		}
	}
	r.fail(r.line, "unterminated object; the file may be truncated")
	return value{}
}

func (r *reader) atom(word string, line int) value {
	if r.json {
		word, _, _ = strings.Cut(word, ":")
	}
	switch {
	case word == "nil" && !r.json || word == "null":
		return value{kind: nothing, line: line}
	case word == "true" || word == "false":
		return value{kind: boolean, text: word, line: line}
	case word[0] >= '0' && word[0] <= '9' || len(word) > 1 && (word[0] == '-' || word[0] == '+') &&
		word[1] >= '0' && word[1] <= '9':
		if canonical, ok := numeral(word); ok {
			return value{kind: number, text: canonical, line: line}
		} else if r.json {
			r.fail(line, "invalid number %.60q", word)
		}
		return value{kind: unclear, text: word, line: line}
	case r.json:
		r.fail(line, "invalid JSON value %.60q", word)
	}
	if keyword, is := strings.CutPrefix(word, ":"); is {
		return value{kind: name, text: keyword, line: line}
	}
	return value{kind: name, text: word, line: line}.marked("symbol")
}

func (r *reader) items(k kind, opening int, closing byte) value {
	v := value{kind: k, line: r.line}
	first := len(r.unfinished)
	for r.at += opening; r.more() && r.text[r.at] != closing; {
		item := r.value()
		r.unfinished = append(r.unfinished, item)
	}
	v.items, r.unfinished = slices.Clone(r.unfinished[first:]), r.unfinished[:first]
	if r.at == len(r.text) {
		r.fail(v.line, "unterminated %s; the file may be truncated", collectionNames[k])
	}
	r.at++
	if k == table && len(v.items)%2 != 0 {
		r.fail(v.line, "map key %v has no value", v.items[len(v.items)-1])
	}
	return v
}

// quoted reads a text in quotes. EDN has the escapes of JSON, and allows line breaks.
func (r *reader) quoted() value {
	v, start, escaped := value{kind: text, line: r.line}, r.at+1, false
	for r.at = start; r.at < len(r.text) && r.text[r.at] != '"'; r.at++ {
		switch r.text[r.at] {
		case '\\':
			escaped = true
			r.at++
		case '\n':
			r.line++
		}
	}
	if r.at >= len(r.text) {
		r.fail(v.line, "unterminated string; the file may be truncated")
	}
	v.text = r.text[start:r.at]
	r.at++
	if !escaped {
		return v
	}
	decoded, err := unescape(v.text)
	if err != nil {
		if r.json {
			r.fail(v.line, "invalid string %.60q: %v", v.text, err)
		}
		return v.marked("unknown escape")
	}
	v.text = decoded
	return v
}

// escapeControls escapes the characters that EDN allows in a string, and JSON does not.
var escapeControls = func() *strings.Replacer {
	var pairs []string
	for c := range ' ' {
		pairs = append(pairs, string(c), fmt.Sprintf(`\u%04x`, c))
	}
	return strings.NewReplacer(pairs...)
}()

// unescape decodes the text between two quotes. An unpaired surrogate becomes the three bytes that
// WTF-8 gives it. They occur in no valid UTF-8, so different strings stay different.
func unescape(escaped string) (string, error) {
	var decoded []byte
	for rest := escapeControls.Replace(escaped); rest != ""; {
		before, code, after := strictjson.CutSurrogate(rest)
		var part string
		if err := json.Unmarshal([]byte(`"`+before+`"`), &part); err != nil {
			return "", err
		}
		decoded, rest = append(decoded, part...), after
		if code != 0 {
			decoded = append(decoded, 0xe0|byte(code>>12), 0x80|byte(code>>6)&0x3f, 0x80|byte(code)&0x3f)
		}
	}
	return string(decoded), nil
}
