package abbrev

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file shortens texts that a reader compares, such as the versions of a JSON document. All of
// them are cut at the same places. A place counts words, not characters, so it names the same field
// in each version, although the numbers before it have different lengths.

const maxWord = 10 // runes; a longer run of letters and digits counts as several words

// Distinct returns a short form for each text of more than length runes. A short form has about
// length runes: the text's beginning, its end, and the places that tell the texts apart. An ellipsis
// marks each cut, which lies between characters. If short forms would still look alike, as those of
// 100 and of 101 zeros do, they get numbers.
func Distinct(texts []string, length int) map[string]string {
	var long []*excerpt
	for _, text := range slices.Compact(slices.Sorted(slices.Values(texts))) {
		if utf8.RuneCountInString(text) > length {
			words := wordsOf(text)
			long = append(long, &excerpt{text: text, words: words, isShown: make([]bool, len(words))})
		}
	}
	if long == nil {
		return map[string]string{}
	}
	widen(long, differences(long, length), length)

	short, lookalikes := map[string]string{}, map[string][]string{}
	for _, e := range long {
		short[e.text] = e.String()
		pairs := pairsOf(lookOf(short[e.text]))
		lookalikes[pairs] = append(lookalikes[pairs], e.text)
	}
	for _, alike := range lookalikes {
		if len(alike) > 1 {
			for i, text := range alike {
				short[text] += fmt.Sprintf("(#%d)", i+1)
			}
		}
	}
	return short
}

// wordsOf splits a text into runs of letters and digits, and the other characters.
func wordsOf(text string) (words []string) {
	room := 0 // the runes that may still join the last word
	for _, c := range characters(text) {
		first, _ := utf8.DecodeRuneInString(c)
		switch size := utf8.RuneCountInString(c); {
		case !unicode.IsLetter(first) && !unicode.IsDigit(first):
			words, room = append(words, c), 0
		case size > room:
			words, room = append(words, c), maxWord-size
		default:
			words[len(words)-1] += c
			room -= size
		}
	}
	return words
}

// An excerpt is a text of which some words are shown.
type excerpt struct {
	text    string
	words   []string
	isShown []bool
	size    int // the runes that are shown
}

// A place is the index of a word. A negative place counts from the end: -1 is the last word.
type place int

func (e *excerpt) index(p place) int {
	if p < 0 {
		return len(e.words) + int(p)
	}
	return int(p)
}

// word returns the word at a place, or "" if the text is too short.
func (e *excerpt) word(p place) string {
	if i := e.index(p); 0 <= i && i < len(e.words) {
		return e.words[i]
	}
	return ""
}

// differences returns the places that tell different texts apart. While some texts agree at all
// places so far, it adds their first difference. If there is room, it adds their last one too,
// because the first may be only in a timestamp.
func differences(texts []*excerpt, length int) (places []place) {
	const roomy, crowded = 14, 6 // runes for each place
	for alike := texts; len(alike) > 1 && len(places) < length/crowded; alike = firstAlike(texts, places) {
		firstFrom := func(p, step place) place {
			for !slices.ContainsFunc(alike, func(e *excerpt) bool { return e.word(p) != alike[0].word(p) }) {
				p += step
			}
			return p
		}
		if len(places) < length/roomy {
			places = append(places, firstFrom(-1, -1))
		}
		places = append(places, firstFrom(0, 1))
	}
	return places
}

// firstAlike returns some texts that have the same words at all places, or nil.
func firstAlike(texts []*excerpt, places []place) []*excerpt {
	byWords, keys := map[string][]*excerpt{}, make([]string, len(texts))
	for i, e := range texts {
		for _, p := range places {
			keys[i] += e.word(p) + "\x00"
		}
		byWords[keys[i]] = append(byWords[keys[i]], e)
	}
	for _, key := range keys {
		if len(byWords[key]) > 1 {
			return byWords[key]
		}
	}
	return nil
}

// widen shows the ends of all texts, and their words at the places. It then shows ever more around
// those, until one text has length runes.
func widen(texts []*excerpt, places []place, length int) {
	longest := 0
	for radius := 0; longest < length; radius++ {
		show := func(p place, distance int) {
			if radius > 0 && longest >= length {
				return
			}
			for _, e := range texts {
				if i := e.index(p) + distance; 0 <= i && i < len(e.words) && !e.isShown[i] {
					e.isShown[i] = true
					e.size += utf8.RuneCountInString(e.words[i])
				}
			}
			for _, e := range texts {
				longest = max(longest, e.size)
			}
		}
		for _, p := range places {
			show(p, -radius) // The name of a field comes before its value.
			show(p, radius/2)
		}
		show(0, radius/2)
		show(-1, -radius/8) // A closing quote or bracket is all that most ends have to tell.
	}
}

func (e *excerpt) String() string {
	var b strings.Builder
	for i, word := range e.words { // The first and the last word are shown.
		switch {
		case e.isShown[i], len(word) == 1 && e.isShown[i-1] && e.isShown[i+1]: // An ellipsis saves nothing.
			b.WriteString(word)
		case e.isShown[i-1]:
			b.WriteString("…")
		}
	}
	return b.String()
}

// pairsOf returns the pairs of neighboring runes in a short form, each once. Nobody counts
// repetitions, so "abab…abab" and "abab…babab" look alike, and they have the same pairs.
func pairsOf(short string) string {
	var pairs []string
	runes := []rune(short)
	for i := 1; i < len(runes); i++ {
		pairs = append(pairs, string(runes[i-1:i+1]))
	}
	slices.Sort(pairs)
	return strings.Join(slices.Compact(pairs), "")
}
