package textfile

import (
	"bytes"
	"errors"
	"slices"
	"strings"
)

// A Tally shows whether decoding has lost a part of a file. That happens if the part is in another
// encoding, as after PowerShell's ">>": it becomes lines of nonsense, which a parser may skip.
//
// The caller writes the file's bytes to the Tally. It counts some words there, and ignores zero
// bytes, so that it finds ASCII words in UTF-8 and UTF-16 alike.
type Tally struct {
	words []string
	count int
	tail  []byte // the last bytes, in which a word may begin

	// Counting would slow the reading of a large history by a twelfth. So it begins only with the
	// first write that has one of the unusualBytes: decoding loses nothing before those.
	hasSkipped bool
	counted    int // bytes
}

// unusualBytes are zero, and the bytes of the mark that makes a decoder convert the text.
var unusualBytes = []byte{0, 0xfe, 0xff}

// NewTally returns a Tally of words of which each part of a file has one.
func NewTally(words ...string) *Tally { return &Tally{words: words} }

func (t *Tally) Write(b []byte) (int, error) {
	if t.counted == 0 && !slices.ContainsFunc(unusualBytes, func(c byte) bool { return bytes.IndexByte(b, c) >= 0 }) {
		t.hasSkipped, t.tail = true, tailOf(append(t.tail, tailOf(b)...))
		return len(b), nil
	}
	if t.counted == 0 {
		t.counted = len(t.tail)
	} else {
		t.count -= t.countIn(t.tail) // The words in the tail are about to be counted again.
	}
	text := t.tail
	for part := range bytes.SplitSeq(b, []byte{0}) {
		text = append(text, part...)
	}
	t.count += t.countIn(text)
	t.counted += len(b)
	t.tail = append(text[:0], tailOf(text)...)
	return len(b), nil
}

// tailOf returns the last bytes of a text, which are more than any word has.
func tailOf(text []byte) []byte { return text[max(0, len(text)-32):] }

func (t *Tally) countIn(text []byte) (n int) {
	for _, word := range t.words {
		n += bytes.Count(text, []byte(word))
	}
	return n
}

// Check fails if the decoded text has fewer of the words than the file.
func (t *Tally) Check(decoded string) error {
	if t.hasSkipped { // The text was not converted, so it ends with the counted bytes.
		decoded = decoded[max(0, len(decoded)-t.counted):]
	}
	missing := t.count
	for _, word := range t.words {
		missing -= strings.Count(decoded, word)
	}
	if missing > 0 {
		return errors.New("a part of the file is in another encoding than its beginning: save all of it as UTF-8")
	}
	return nil
}
