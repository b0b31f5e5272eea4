// Package abbrev shortens text for display.
package abbrev

import (
	"regexp"
	"unicode/utf8"
)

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
		same := 0
		for same < min(len(a), len(b)) && a[same] == b[same] {
			same++
		}
		if start := len(prefix(a, utf8.RuneCountInString(a[:same])-length/2)); start > 0 {
			a, b = "…"+a[start:], "…"+b[start:]
		}
	}
	return Truncate(a, length), Truncate(b, length)
}

// Truncate cuts text to at most a positive number of runes, and marks a cut with an ellipsis. It
// cuts between characters, so it never parts a letter from its accent, or splits an escape.
func Truncate(text string, length int) string {
	if utf8.RuneCountInString(text) <= length {
		return text
	}
	return prefix(text, length-1) + "…"
}

// character matches what a reader takes for the first character of a text: an escape of a quoted
// string, a flag or a rune, with the accents, skin tones and joined emoji that follow it.
var character = regexp.MustCompile(`(?s)^(?:\\(?:x[[:xdigit:]]{2}|u[[:xdigit:]]{4}|U[[:xdigit:]]{8}|[\\"nrt])|` +
	`[\x{1F1E6}-\x{1F1FF}]{2}|.)(?:[\pM\x{1F3FB}-\x{1F3FF}]|\x{200D}.?)*`)

// prefix returns the first characters of text, which have at most the given number of runes.
func prefix(text string, runes int) string {
	end := 0
	for end < len(text) {
		next := character.FindString(text[end:])
		if runes -= utf8.RuneCountInString(next); runes < 0 {
			break
		}
		end += len(next)
	}
	return text[:end]
}
