// Package abbrev shortens text for display.
package abbrev

import "regexp"

var token = regexp.MustCompile(`([\w-]{8})[\w-]{52,}`)

// Tokens cuts words of 60 or more letters and digits, such as signatures, down to their first eight.
func Tokens(text string) string { return token.ReplaceAllString(text, "${1}…") }
