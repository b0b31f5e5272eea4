package abbrev

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// Distinct returns a short form for each text of more than length runes. A short form has about
// length runes: the text's beginning, its end, and the places where it first differs from each other
// text. An ellipsis marks each cut, which lies between characters. If short forms would still look
// alike, as those of 100 and of 101 zeros do, they get numbers.
func Distinct(texts []string, length int) map[string]string {
	texts = slices.Compact(slices.Sorted(slices.Values(texts)))
	offsets := map[string][]int{}
	addDifferences(offsets, slices.All(texts))
	addDifferences(offsets, slices.Backward(texts))

	short, lookalikes := map[string]string{}, map[string][]string{}
	for _, text := range texts {
		if utf8.RuneCountInString(text) > length {
			short[text] = excerpt(characters(text), offsets[text], length)
			look := string(slices.Compact([]rune(short[text]))) // Nobody counts repeated letters.
			lookalikes[look] = append(lookalikes[look], text)
		}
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

// commonPrefix returns the number of bytes with which both texts begin.
func commonPrefix(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// addDifferences adds the offsets at which each text first differs from the texts before it. The
// texts are sorted, so two of them share the least of what the neighbors between them share.
func addDifferences(offsets map[string][]int, texts iter.Seq2[int, string]) {
	var previous string
	var rising []int
	for _, text := range texts {
		if previous != "" {
			shared := commonPrefix(previous, text)
			lower, _ := slices.BinarySearch(rising, shared)
			rising = append(rising[:lower], shared)
			offsets[text] = append(offsets[text], rising...)
		}
		previous = text
	}
}

// excerpt joins the characters of a text that lie at its ends, or around some of its bytes. It
// widens those places until they have length runes together. The text must have more.
func excerpt(characters []string, offsets []int, length int) string {
	starts := make([]int, len(characters))
	for i := 1; i < len(characters); i++ {
		starts[i] = starts[i-1] + len(characters[i-1])
	}
	last := len(characters) - 1
	isShown, shown := make([]bool, len(characters)), 0
	show := func(i int) {
		if 0 <= i && i <= last && !isShown[i] {
			isShown[i] = true
			shown += utf8.RuneCountInString(characters[i])
		}
	}
	for radius := 0; shown < length; radius++ {
		show(radius)
		show(last - radius/4) // A closing quote or bracket is all that most ends have to tell.
		for _, offset := range offsets {
			at, isStart := slices.BinarySearch(starts, offset)
			if !isStart {
				at--
			}
			show(at - radius)
			show(at + radius)
		}
	}

	var b strings.Builder
	for i, c := range characters {
		switch {
		case isShown[i], isShown[i-1] && isShown[i+1]: // An ellipsis for one character saves nothing.
			b.WriteString(c)
		case isShown[i-1]:
			b.WriteString("…")
		}
	}
	return b.String()
}
