// Package abbrev shortens text for display.
package abbrev

import "regexp"

var token = regexp.MustCompile(`([\w-]{8})[\w-]{52,}`)

// Tokens cuts words of 60 or more letters and digits, such as signatures, down to their first
// eight.
func Tokens(text string) string { return token.ReplaceAllString(text, "${1}…") }

// Truncate cuts text to a positive number of runes, and marks a cut with an ellipsis.
func Truncate(text string, length int) string {
	if runes := []rune(text); len(runes) > length {
		return string(runes[:length-1]) + "…"
	}
	return text
}
