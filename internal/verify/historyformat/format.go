// Package historyformat recognizes the formats in which other systems write histories. It goes by
// their structure, because the names of files and loggers change between versions.
package historyformat

import (
	"regexp"
	"slices"
	"strings"
)

// A Format is the syntax of a file.
type Format int

// The formats. No reader accepts the last three, but messages name them.
const (
	Unknown Format = iota
	EDN
	JSON
	Etcd  // the operations of one client in a report of etcd's robustness tests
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
	namesEtcdClients := strings.Contains(start, `"ClientId"`) && !strings.Contains(start, `"process"`)
	switch _, isLine := SplitLine(start); {
	case isLine:
		return Lines
	case ednStart.MatchString(start):
		return EDN
	case jsonStart.MatchString(start) && namesEtcdClients:
		return Etcd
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

// A Line is an invocation or a completion as Jepsen prints it.
type Line struct {
	Process string // Process is a number, or a keyword with its colon.
	Type, F string // These have no colon. F is empty for nil.
	Rest    string // Rest holds the value, perhaps an error, and the end of the line.
}

// SplitLine splits a line that begins with a process, a type and an f.
func SplitLine(line string) (Line, bool) {
	process, rest := cutWord(line)
	if !isNumber(process) && !strings.HasPrefix(process, ":") {
		return Line{}, false
	}
	kind, rest := cutWord(rest)
	f, rest := cutWord(rest)
	if f == "nil" {
		f = ":"
	}
	if !strings.HasPrefix(kind, ":") || !strings.HasPrefix(f, ":") {
		return Line{}, false
	}
	return Line{process, kind[1:], f[1:], rest}, true
}

var types = []string{"invoke", "ok", "fail", "info"}

// SplitLogLine finds an operation after any prefix. A line without one continues an earlier
// message, such as an analysis that quotes operations.
func SplitLogLine(line string) (Line, bool) {
	for prefix, rest := cutWord(line); prefix != ""; prefix, rest = cutWord(rest) {
		l, ok := SplitLine(rest)
		if !ok || slices.Contains(types, l.Process[1:]) {
			continue
		}
		// Tabs are unmistakable. In a copy from a terminal they have become spaces, which also
		// separate the keywords of printed maps, so there the operation must begin the message.
		_, afterProcess := cutWord(rest)
		beginsMessage := strings.HasSuffix(prefix, ":") || prefix == "-"
		if afterProcess[0] == '\t' || beginsMessage && slices.Contains(types, l.Type) {
			return l, true
		}
	}
	return Line{}, false
}

// cutWord returns the first word of a line, and the text behind it.
func cutWord(line string) (word, rest string) {
	line = strings.TrimLeft(line, " \t")
	if end := strings.IndexAny(line, " \t\r\n"); end >= 0 {
		return line[:end], line[end:]
	}
	return line, ""
}

func isNumber(word string) bool { return word != "" && strings.Trim(word, "0123456789") == "" }
