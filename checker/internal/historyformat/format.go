// Package historyformat recognizes the formats in which other systems write histories. It goes by
// their structure, because the names of files and loggers change between versions.
package historyformat

import (
	"regexp"
	"strings"
)

// A Format is the syntax of a file.
//
// A new format is recognized by [Detect], and read by parse, reader.shape and historyIn of package
// histories. Give TestGeneratedAgainstBruteForce there a writer for it, put a sample in
// testdata/violation, and describe it in the manual. Those tests take -histories and -seed for more
// and other cases.
type Format int

// The formats. No reader accepts the last three, but messages name them.
const (
	Unknown Format = iota
	EDN
	JSON
	Lines // Jepsen's history.txt
	Log   // the same lines, each with a prefix, among other messages
	UTF16
	Compressed
	JepsenBinary
)

var (
	ednStart  = regexp.MustCompile(`^[\s,\[({]*(?:[:;]|#[^\s#])`)
	jsonStart = regexp.MustCompile(`^[\s,\[({]*"`)
)

// Detect returns the format of a file's content, which must have passed through Normalize.
func Detect(text string) Format {
	switch {
	case strings.HasPrefix(text, "\xff\xfe"), strings.HasPrefix(text, "\xfe\xff"),
		len(text) > 1 && min(text[0], text[1]) == 0 && max(text[0], text[1]) >= '\t':
		return UTF16
	case strings.HasPrefix(text, "\x1f\x8b"), strings.HasPrefix(text, "PK\x03\x04"):
		return Compressed
	case strings.HasPrefix(text, "JEPSEN"):
		return JepsenBinary
	}

	text = strings.TrimSpace(text)
	start := text[:min(len(text), 4096)]
	switch _, isLine := SplitLine(start); {
	case isLine:
		return Lines
	case ednStart.MatchString(start):
		return EDN
	case jsonStart.MatchString(start):
		return JSON
	}

	for line := range strings.Lines(text) {
		if _, ok := SplitLogLine(line); ok {
			return Log
		}
	}
	return Unknown
}

// Normalize undoes what editors do to a text: it removes a byte-order mark, and repairs lines that
// end with a carriage return alone.
func Normalize(text string) string {
	text = strings.TrimPrefix(text, "\ufeff")
	if !strings.Contains(text, "\n") {
		return strings.ReplaceAll(text, "\r", "\n")
	}
	return text
}
