package coreproof

import (
	"fmt"
	"regexp"
	"strings"
)

// A token is a parenthesis, a word or a quoted string.
type token struct {
	text   string
	quoted bool
	line   int
}

// isEnd reports whether t is the empty token that ends the input.
func (t token) isEnd() bool { return t.text == "" && !t.quoted }

func (t token) String() string {
	switch {
	case t.isEnd():
		return "the end of the file"
	case t.quoted:
		return fmt.Sprintf("%q", t.text)
	}
	return t.text
}

var (
	tokens = regexp.MustCompile(`^(?:[()]|"[^"\n]*"|[^\s()";]+)`)
	blanks = regexp.MustCompile(`^(?:\s|;[^\n]*)+`)
	// Names need no quotes in SMT-LIB, and differ from generated names.
	name = regexp.MustCompile(`^\??[A-Za-z][A-Za-z0-9]*$`)
)

// lex splits text into tokens, and appends an empty one.
func (c checker) lex(text string) (list []token) {
	line := 1
	for {
		blank := blanks.FindString(text)
		line += strings.Count(blank, "\n")
		text = text[len(blank):]
		if text == "" {
			return append(list, token{line: line})
		}
		found := tokens.FindString(text)
		if found == "" {
			c.fail(line, "unterminated string")
		}
		t := token{text: found, line: line}
		if found[0] == '"' {
			t.text, t.quoted = found[1:len(found)-1], true
		}
		list = append(list, t)
		text = text[len(found):]
	}
}
