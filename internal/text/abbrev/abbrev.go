// Package abbrev shortens text for display.
package abbrev

import "regexp"

var token = regexp.MustCompile(`[\w-]{60,}`)

const kept = 8 // of a token's characters

// Tokens cuts words of 60 or more letters and digits, such as signatures, down to their first
// eight. Different words that would then read the same stay whole.
func Tokens(text string) string {
	words, ambiguous := map[string]string{}, map[string]bool{}
	for _, word := range token.FindAllString(text, -1) {
		if other, seen := words[word[:kept]]; seen && other != word {
			ambiguous[word[:kept]] = true
		}
		words[word[:kept]] = word
	}
	return token.ReplaceAllStringFunc(text, func(word string) string {
		if ambiguous[word[:kept]] {
			return word
		}
		return word[:kept] + "…"
	})
}

// Contrast truncates two texts. If that would hide their first difference, it cuts their start too.
func Contrast(a, b string, length int) (string, string) {
	if a != b && Truncate(a, length) == Truncate(b, length) {
		x, y, same := []rune(a), []rune(b), 0
		for same < min(len(x), len(y)) && x[same] == y[same] {
			same++
		}
		start := max(0, same-length/2)
		a, b = "…"+string(x[start:]), "…"+string(y[start:])
	}
	return Truncate(a, length), Truncate(b, length)
}

// Truncate cuts text to a positive number of runes, and marks a cut with an ellipsis.
func Truncate(text string, length int) string {
	if runes := []rune(text); len(runes) > length {
		return string(runes[:length-1]) + "…"
	}
	return text
}
