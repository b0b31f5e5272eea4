package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// A decoder removes a byte-order mark, and converts UTF-16 that begins with one to UTF-8. All other
// bytes pass unchanged. Invalid text stays invalid: replacing it would make different values equal.
type decoder struct{ transform.Transformer }

func newDecoder() decoder { return decoder{unicode.BOMOverride(transform.Nop)} }

// Transform turns U+FFFD into invalid UTF-8 in converted text, because the library writes that
// character for every unpaired surrogate.
func (d decoder) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	written, read, err = d.Transformer.Transform(dst, src, atEOF)
	text := dst[:written]
	if isConverted := !bytes.HasSuffix(src[:read], text); isConverted {
		copy(text, bytes.ReplaceAll(text, []byte("\ufffd"), []byte("\xff\xff\xff"))) // The lengths are equal.
	}
	return written, read, err
}

// NewReader returns the text in r as UTF-8, without a byte-order mark. The text may be invalid.
// Binary data may begin like a mark, so it must not be read this way.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(bufio.NewReaderSize(r, 64<<10), newDecoder()) // It reads only 4 KiB at a time.
}

// Decode is like NewReader for text in memory.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(newDecoder(), data) // The decoder rejects nothing.
	return text
}

// DecodeParts is like Decode for a file to which people append. A part in another encoding, as
// after PowerShell's ">>", becomes lines of nonsense, which a parser may skip. So DecodeParts fails
// if the text has lost one of the words, which must be ASCII and occur in every part.
func DecodeParts(data string, words ...string) (string, error) {
	text, _, _ := transform.String(newDecoder(), data)
	narrow := strings.ReplaceAll(data, "\x00", "") // It shows the words of UTF-8 and UTF-16 alike.
	isLost := func(word string) bool { return strings.Count(text, word) < strings.Count(narrow, word) }
	if text != narrow && slices.ContainsFunc(words, isLost) {
		return text, errors.New("a part of the file is in another encoding than its beginning: save all of it as UTF-8")
	}
	return text, nil
}

// ReadLimited returns at most limit+1 bytes of the decoded text of a file, because a device may
// never end. The caller recognizes a text that is too large by the last byte.
func ReadLimited(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(NewReader(file), limit+1))
}

// CheckLineEnds rejects a text whose lines end in a carriage return alone. A parser would see a
// single line, and skip the rest of that line or report another cause.
func CheckLineEnds(text string) error {
	if text = strings.TrimSpace(text); !strings.Contains(text, "\n") && strings.Contains(text, "\r") {
		return errors.New("lines end in a carriage return alone: save the file with LF or CRLF")
	}
	return nil
}
