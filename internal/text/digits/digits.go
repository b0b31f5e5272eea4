// Package digits formats numbers for people.
package digits

import "strconv"

// Thousands formats a count with separators, as in 12,345.
func Thousands(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
