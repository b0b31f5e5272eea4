package historyformat

import (
	"slices"
	"strings"
)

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

// IsType reports whether a word, without its colon, is the type of an event.
func IsType(word string) bool { return slices.Contains([]string{"invoke", "ok", "fail", "info"}, word) }

// SplitLogLine finds an operation after any prefix.
func SplitLogLine(line string) (Line, bool) {
	for prefix, rest := cutWord(line); prefix != ""; prefix, rest = cutWord(rest) {
		l, ok := SplitLine(rest)
		if !ok || IsType(l.Process[1:]) {
			continue
		}
		// Tabs are unmistakable. In a copy from a terminal they have become spaces, which also
		// separate the entries of printed maps. But there, a keyword precedes each value.
		_, afterProcess := cutWord(rest)
		isProcess := isNumber(l.Process) || l.Process == ":nemesis" || strings.HasSuffix(prefix, ":") || prefix == "-"
		if afterProcess[0] == '\t' || isProcess && IsType(l.Type) && !IsKeyword(prefix) {
			return l, true
		}
	}
	return Line{}, false
}

// IsKeyword reports whether a word is a keyword of EDN, perhaps the first one in a collection.
func IsKeyword(word string) bool {
	word = strings.TrimLeft(word, "#{[(")
	return len(word) > 1 && word[0] == ':'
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
