// Package textfile reads the text files that users write, and writes the files that users read.
package textfile

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"multipaxos/internal/system/bounded"
)

// MaxSize is the largest size of a text file, in bytes.
const MaxSize = 16 << 20

// Read reads at most MaxSize+1 bytes of a file, because a device may never end.
func Read(path string) (string, error) {
	text, err := bounded.ReadFile(path, MaxSize)
	return string(text), err
}

// Plain removes what editors add: a byte-order mark, carriage returns, and blank lines at the end.
func Plain(text string) string {
	text = strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\r\n", "\n")
	if !strings.Contains(text, "\n") { // Some old editors end lines with a carriage return alone.
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	if whole := strings.TrimRight(text, " \t\r\n"); whole != "" && strings.Contains(text[len(whole):], "\n") {
		return whole + "\n"
	}
	return text
}

// Check rejects a file that is empty, too large, not UTF-8 or truncated. what names the kind of
// file, for the error message.
func Check(name, text, what string) error {
	switch {
	case text == "":
		return fmt.Errorf("%s:1: %s is empty", name, what)
	case len(text) > MaxSize:
		return fmt.Errorf("%s:1: file is larger than %d bytes", name, MaxSize)
	case strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff"):
		return fmt.Errorf("%s:1: file is encoded as UTF-16: save it as UTF-8", name)
	case !utf8.ValidString(text):
		return fmt.Errorf("%s:%d: invalid UTF-8", name, firstInvalid(text))
	case !strings.HasSuffix(text, "\n"):
		return fmt.Errorf("%s:%d: file is truncated: the last line has no newline", name, 1+strings.Count(text, "\n"))
	}
	return nil
}

func firstInvalid(text string) (line int) {
	for i, l := range strings.Split(text, "\n") {
		if !utf8.ValidString(l) {
			return i + 1
		}
	}
	return 0
}
