// Package saveas encodes a text as editors and shells save it, for the tests of readers.
package saveas

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Variants returns the forms of a text, by name, that must give the same result as the text.
func Variants(text string) map[string]string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string]string{
		"byte-order mark":    "\ufeff" + text,
		"CRLF":               crlf,
		"UTF-16LE":           withMark(binary.LittleEndian, text),
		"UTF-16BE":           withMark(binary.BigEndian, text),
		"UTF-16LE with CRLF": withMark(binary.LittleEndian, crlf), // as Windows PowerShell redirects
	}
}

// CR returns a text with a carriage return in place of each newline.
func CR(text string) string { return strings.ReplaceAll(text, "\n", "\r") }

// withMark returns a text as UTF-16 with a byte-order mark.
func withMark(order binary.AppendByteOrder, text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return string(encoded)
}
