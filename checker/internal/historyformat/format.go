// Package historyformat recognizes the formats in which other systems write histories. It goes by
// their structure, because the names of files and loggers change between versions.
package historyformat

import (
	"regexp"
	"strings"
)

// A Format is the syntax of a file.
//
// To add a format, give it a constant before Binary, and a case in [Detect]. The rest is in
// checker/linear/histories:
//
//  1. Write a method of reader that yields a record for each invocation and completion, as
//     reader.lines does. Select that method in parse.
//  2. Select the method in pairByTime too, or reject the format there if it has no times. Otherwise
//     "--order time" reads the file as EDN.
//  3. Unless each such file has a mark already, add one to [HasMark], so that the file is found in
//     a directory.
//  4. In the tests, add a writer to object.writers, and a sample to testdata/violation. No test
//     reads the format until you do. The flags -histories and -seed select more and other cases.
//
// Then describe the format in docs/reference/history-formats.md.
type Format int

// The formats. No reader accepts the last two, but messages name them.
const (
	Unknown Format = iota
	EDN            // Clojure's data notation, in which the testing tool Jepsen writes histories
	JSON
	Lines  // Jepsen's history.txt
	Log    // the same lines, each with a prefix, among other messages
	Binary // not text, such as a compressed file
	JepsenBinary
)

var (
	ednStart  = regexp.MustCompile(`^[\s,\[({]*(?:[:;]|#[^\s#])`)
	jsonStart = regexp.MustCompile(`^[\s,\[({]*"`)
)

// Detect returns the format of a file's content, which package textfile must have decoded.
func Detect(text string) Format {
	if strings.HasPrefix(text, "JEPSEN") {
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
	case isBinary(start):
		return Binary
	}

	for line := range strings.Lines(text) {
		if _, ok := SplitLogLine(line); ok {
			return Log
		}
	}
	return Unknown
}

// isBinary reports whether a text begins like a binary format: with a zero byte, and with other
// control characters or many more zeros. A message of a log may quote a stray zero, later messages
// may quote any bytes, and a rotated log may begin with a run of zeros.
func isBinary(text string) bool {
	text = strings.TrimLeft(text, "\x00")
	header, block := text[:min(len(text), 64)], text[:min(len(text), 512)]
	return strings.Contains(header, "\x00") &&
		(otherControl.MatchString(header) || strings.Count(block, "\x00") > len(block)/8)
}

// otherControl matches the control characters other than zero, white space, and the escape of
// colors.
var otherControl = regexp.MustCompile(`[\x01-\x08\x0e-\x1a\x1c-\x1f]`)
