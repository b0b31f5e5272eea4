package textfile

import (
	"bytes"
	"errors"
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
}

// tallyTail is longer than any word.
const tallyTail = 32

// NewTally returns a Tally of words of which each part of a file has one.
func NewTally(words ...string) *Tally { return &Tally{words: words} }

func (t *Tally) Write(b []byte) (int, error) {
	t.count -= t.countIn(t.tail) // The words in the tail are about to be counted again.
	text := t.tail
	for part := range bytes.SplitSeq(b, []byte{0}) {
		text = append(text, part...)
	}
	t.count += t.countIn(text)
	t.tail = append(text[:0], text[max(0, len(text)-tallyTail):]...)
	return len(b), nil
}

func (t *Tally) countIn(text []byte) (n int) {
	for _, word := range t.words {
		n += bytes.Count(text, []byte(word))
	}
	return n
}

// Check fails if the decoded text has fewer of the words than the file.
func (t *Tally) Check(decoded string) error {
	missing := t.count
	for _, word := range t.words {
		missing -= strings.Count(decoded, word)
	}
	if missing > 0 {
		return errors.New("a part of the file is in another encoding than its beginning: save all of it as UTF-8")
	}
	return nil
}
