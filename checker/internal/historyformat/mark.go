package historyformat

import (
	"regexp"
	"strings"
)

// A mark is a word without which no reader accepts a file: the field call, the type invoke, the
// field Responses of etcd's watches, or the name of one of this project's formats.
var (
	callField = regexp.MustCompile(`(?i)"call"\s*:|(^|[^\w:]):call[\s,]`)
	mark      = regexp.MustCompile(callField.String() + `|(?-i)"invoke"|(^|[^\w:]):invoke\b|"Responses"\s*:|` +
		`"multipaxos-(history|trace|verdict)"`)

	// Each mark contains one of these. They are found far faster than the pattern.
	markWords = []string{`all"`, `ALL"`, ":call", ":Call", ":CALL", "invoke", `Responses"`, `"multipaxos-`}
)

// HasMark reports whether a text has a mark anywhere, so that a damaged history still has one.
func HasMark(text string) bool {
	for _, word := range markWords {
		for at := 0; ; at += len(word) {
			i := strings.Index(text[at:], word)
			if i < 0 {
				break
			}
			if at += i; mark.MatchString(text[max(0, at-8):min(len(text), at+32)]) {
				return true
			}
		}
	}
	return false
}

// HasCallTimes reports whether a text is JSON or EDN with a field for the time of a call.
func HasCallTimes(start string) bool {
	start = strings.TrimSpace(start)
	return (jsonStart.MatchString(start) || ednStart.MatchString(start)) && callField.MatchString(start)
}
