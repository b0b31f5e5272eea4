// Package abbrev shortens text for display.
package abbrev

import (
	"regexp"
	"strconv"
	"unicode/utf8"

	"github.com/clipperhouse/uax29/v2/graphemes"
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
		same := commonPrefix(a, b)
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

// prefix returns the first characters of text, which have at most the given number of runes.
func prefix(text string, runes int) string {
	const lookahead = len(`\U0001F3FB`) // The next rune decides whether a character ends.
	end := 0
	for _, c := range characters(text[:min(len(text), utf8.UTFMax*max(runes, 0)+lookahead)]) {
		if runes -= utf8.RuneCountInString(c); runes < 0 {
			break
		}
		end += len(c)
	}
	return text[:end]
}

// maxCharacter is the size at which a character is split. A letter may have thousands of accents,
// but no real character has as many bytes.
const maxCharacter = 128

// characters splits text into what a reader takes for characters: Unicode's grapheme clusters. The
// text may have quoted strings. Their characters are those from before they were quoted, so the
// escaped joiner in 👩\u200d🔬 still joins.
func characters(text string) (all []string) {
	var unquoted []byte
	var offsets []int // for each byte of unquoted, the offset of its rune in text
	for rest := text; rest != ""; {
		r, _, tail, err := strconv.UnquoteChar(rest, '"')
		if err != nil { // a quote, or a backslash that begins no escape
			r, tail = rune(rest[0]), rest[1:]
		}
		for unquoted = utf8.AppendRune(unquoted, r); len(offsets) < len(unquoted); {
			offsets = append(offsets, len(text)-len(rest))
		}
		rest = tail
	}
	offsets = append(offsets, len(text))

	for cluster := graphemes.FromBytes(unquoted); cluster.Next(); {
		for start := cluster.Start(); start < cluster.End(); start += maxCharacter {
			all = append(all, text[offsets[start]:offsets[min(start+maxCharacter, cluster.End())]])
		}
	}
	return all
}

// commonPrefix returns the number of bytes with which both texts begin.
func commonPrefix(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}
