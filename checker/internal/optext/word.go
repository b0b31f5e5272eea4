// Package optext encodes values as the words of an operation's text, such as `write x "two words"`
// or `append x [1 2]`.
//
// A word is a number, nil, true or false; a string, quoted unless it looks like a name; a list of
// words in brackets; or a map of words in braces, as in {a 1 b 2}. Equal values have equal words.
package optext

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Nil is the word for no value.
const Nil = "nil"

// Quote returns the word for a text.
func Quote(text string) string {
	if isName(text) {
		return text
	}
	return strconv.Quote(text)
}

// Text is the inverse of Quote. It reports false for a word that is not a string.
func Text(word string) (text string, ok bool) {
	if strings.HasPrefix(word, `"`) {
		text, err := strconv.Unquote(word)
		return text, err == nil
	}
	return word, isName(word)
}

// Printable escapes control characters, so that text from a file cannot forge a line of a report or
// send commands to a terminal.
func Printable(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) && utf8.ValidString(text) {
		return text
	}
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}

// isName reports whether text can be written without quotes.
func isName(text string) bool {
	if text == "" || text == Nil || text == "true" || text == "false" || !isLetter(text[0]) {
		return false
	}
	for i := range len(text) {
		if c := text[i]; !isLetter(c) && (c < '0' || c > '9') && c != '.' && c != '-' {
			return false
		}
	}
	return true
}

// isLetter reports whether c is an ASCII letter or an underscore.
func isLetter(c byte) bool {
	isLower, isUpper := 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z'
	return isLower || isUpper || c == '_'
}

// List returns the word for a list of words.
func List(words ...string) string { return "[" + strings.Join(words, " ") + "]" }

// Map returns the word for a map. Each entry is a key, a space and a value.
func Map(entries ...string) string { return "{" + strings.Join(entries, " ") + "}" }

// Items returns the words of a list. It reports false for a word that is not a list.
func Items(word string) (items []string, ok bool) {
	if !strings.HasPrefix(word, "[") || !strings.HasSuffix(word, "]") {
		return nil, false
	}
	return Split(word[1 : len(word)-1]), true
}

// Split returns the words of a text, which single spaces separate.
func Split(text string) []string {
	words := make([]string, 0, 4)
	for text != "" {
		end := wordLength(text)
		words = append(words, text[:end])
		text = strings.TrimPrefix(text[end:], " ")
	}
	return words
}

// wordLength returns where the first word ends: at a space outside quotes, brackets and braces.
func wordLength(text string) int {
	depth, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted: // Brackets and spaces do not count in a string.
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		case c == ' ' && depth == 0 && i > 0:
			return i
		}
	}
	return len(text)
}
