// Package textfile reads the text files that users write, and writes the files that users read.
package textfile

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// MaxSize is the largest size of a text file, in bytes.
const MaxSize = 16 << 20

// Read is like ReadLimited with the limit MaxSize.
func Read(path string) (string, error) {
	text, err := ReadLimited(path, MaxSize)
	return string(text), err
}

// Plain decodes a text, ends its lines with LF instead of CRLF, and removes blank lines at its end.
func Plain(text string) string {
	if len(text) > MaxSize {
		return text // It may have been cut off at the limit, so Check must still find it too large.
	}
	text = strings.ReplaceAll(string(Decode([]byte(text))), "\r\n", "\n")
	if whole := strings.TrimRight(text, " \t\r\n"); whole != "" && strings.Contains(text[len(whole):], "\n") {
		return whole + "\n"
	}
	return text
}

// Check rejects a file that is empty, too large, not UTF-8, without proper line ends, or truncated.
// what names the kind of file, for the error message.
func Check(name, text, what string) error {
	switch {
	case text == "":
		return fmt.Errorf("%s:1: %s is empty", name, what)
	case len(text) > MaxSize:
		return fmt.Errorf("%s:1: file is larger than %d bytes", name, MaxSize)
	case !utf8.ValidString(text):
		return fmt.Errorf("%s:%d: invalid UTF-8", name, firstInvalid(text))
	}
	if at := hiddenLine.FindStringIndex(text); at != nil {
		return fmt.Errorf("%s:%d: line ends in a carriage return alone: save the file with LF or CRLF", name,
			1+strings.Count(text[:at[0]], "\n"))
	}
	if !strings.HasSuffix(text, "\n") {
		return fmt.Errorf("%s:%d: file is truncated: the last line has no newline", name, 1+strings.Count(text, "\n"))
	}
	return nil
}

// hiddenLine matches text that an editor may show on a line of its own, while a parser takes it for
// the rest of a comment.
var hiddenLine = regexp.MustCompile(`\r[ \t]*\S`)

func firstInvalid(text string) (line int) {
	for i, l := range strings.Split(text, "\n") {
		if !utf8.ValidString(l) {
			return i + 1
		}
	}
	return 0
}
