package historyformat

import (
	"slices"
	"strings"
)

// This file recognizes the lines in which Jepsen, a tool that tests distributed systems, prints the
// operations of a history. Such a line stands alone in history.txt, or behind a prefix in a log.
// Its words are those of EDN, in which a keyword is a name that begins with a colon.

// A Line is an invocation or a completion as Jepsen prints it, with tabs between the fields. Here,
// process 1 invokes the function cas with the value [3 4]:
//
//	1	:invoke	:cas	[3 4]
type Line struct {
	Process string // Process is a number, or a keyword with its colon.
	Type, F string // F is the function, or empty for nil. Neither has its colon.
	Rest    string // Rest holds the value, perhaps an error, and the end of the line.
}

// SplitLine splits a line that begins with a process, a type and a function.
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

// SplitLogLine finds an operation behind the prefix that a logger has added, whatever that is:
//
//	INFO  jepsen.util - 1	:invoke	:cas	[3 4]
func SplitLogLine(line string) (Line, bool) {
	for previous, rest := cutWord(line); previous != ""; previous, rest = cutWord(rest) {
		l, ok := SplitLine(rest)
		if !ok || IsType(l.Process[1:]) { // A type such as :invoke is no process.
			continue
		}
		_, afterProcess := cutWord(rest)
		if afterProcess[0] == '\t' || isOperationWithSpaces(previous, l) {
			return l, true
		}
	}
	return Line{}, false
}

// isOperationWithSpaces reports whether l, which follows the word previous, is an operation even
// though it lacks the tab. A copy from a terminal has spaces instead of tabs. But spaces also
// separate the entries of a printed map, so "{:process 1 :ok :read}" must not count.
func isOperationWithSpaces(previous string, l Line) bool {
	isValueInMap := IsKeyword(previous)
	isUsualProcess := isNumber(l.Process) || l.Process == ":nemesis"
	followsLoggerName := strings.HasSuffix(previous, ":") || previous == "-"
	return !isValueInMap && IsType(l.Type) && (isUsualProcess || followsLoggerName)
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
