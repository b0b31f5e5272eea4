package trace

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// This file stores arbitrary bytes in a JSON string.
//
// Commands and snapshots need not be valid UTF-8, but encoding/json would replace their invalid
// bytes. So each such byte is written as an escape that no valid string contains.

// invalidByteEscape begins the escape of a byte that is not valid UTF-8: \udc80 to \udcff. No valid
// string contains these code points, so the escape is unambiguous. Python's surrogateescape reads
// it.
const invalidByteEscape = `\udc`

// appendBytes appends arbitrary bytes as a JSON string: valid UTF-8 as usual, and every other byte
// as an escape.
func appendBytes(line []byte, s string) []byte {
	line = append(line, '"')
	for len(s) > 0 {
		n := 0
		for n < len(s) {
			r, size := utf8.DecodeRuneInString(s[n:])
			if r == utf8.RuneError && size == 1 {
				break
			}
			n += size
		}
		if n > 0 {
			text := quoted(s[:n])
			line = append(line, text[1:len(text)-1]...)
		}
		if n < len(s) {
			line = fmt.Appendf(line, invalidByteEscape+"%02x", s[n])
			n++
		}
		s = s[n:]
	}
	return append(line, '"')
}

// readBytes decodes a quoted string, and reports whether it is exactly what appendBytes would
// write.
func readBytes(encoded []byte) (string, bool) {
	var s []byte
	for rest := encoded[1 : len(encoded)-1]; len(rest) > 0; {
		n := 0
		for n < len(rest) && !bytes.HasPrefix(rest[n:], []byte(invalidByteEscape)) {
			if rest[n] == '\\' {
				n++
			}
			n++
		}
		var text string
		if n > len(rest) || json.Unmarshal([]byte(`"`+string(rest[:n])+`"`), &text) != nil {
			return "", false
		}
		s, rest = append(s, text...), rest[n:]
		if len(rest) == 0 {
			break
		}
		if len(rest) < len(invalidByteEscape)+2 {
			return "", false
		}
		b, err := strconv.ParseUint(string(rest[len(invalidByteEscape):len(invalidByteEscape)+2]), 16, 8)
		if err != nil {
			return "", false
		}
		s, rest = append(s, byte(b)), rest[len(invalidByteEscape)+2:]
	}
	return string(s), bytes.Equal(appendBytes(nil, string(s)), encoded)
}
