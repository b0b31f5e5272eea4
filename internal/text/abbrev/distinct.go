package abbrev

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// minContext is the number of runes that a difference needs around it to be understood.
const minContext = 12

// Distinct returns a short form for each text of more than length runes. A short form has about
// length runes: the text's beginning, its end, and the places where it first differs from each other
// text. If there is room, it also has the last differences, because the first one may be only in a
// timestamp. An ellipsis marks each cut, which lies between characters. If short forms would still
// look alike, as those of 100 and of 101 zeros do, they get numbers.
func Distinct(texts []string, length int) map[string]string {
	texts = slices.Compact(slices.Sorted(slices.Values(texts)))
	first, last := firstDifferences(texts), lastDifferences(texts)

	short, lookalikes := map[string]string{}, map[string][]string{}
	for _, text := range texts {
		if utf8.RuneCountInString(text) > length {
			offsets := slices.Compact(slices.Sorted(slices.Values(slices.Concat(first[text], last[text]))))
			if len(offsets) > length/minContext {
				offsets = first[text]
			}
			short[text] = excerpt(characters(text), offsets, length)
			look := lookOf(short[text])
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

// lookOf returns the pairs of neighboring runes in a short form, each once. Nobody counts
// repetitions, so "abab…abab" and "abab…babab" look alike, and they have the same pairs.
func lookOf(short string) string {
	var pairs []string
	for piece := range strings.SplitSeq(short, "…") {
		runes := []rune(piece)
		for i := 1; i < len(runes); i++ {
			pairs = append(pairs, string(runes[i-1:i+1]))
		}
	}
	slices.Sort(pairs)
	return strings.Join(slices.Compact(pairs), "")
}

// firstDifferences returns the offsets at which each of some sorted texts first differs from the
// others.
func firstDifferences(texts []string) map[string][]int {
	offsets := map[string][]int{}
	addDifferences(offsets, slices.All(texts))
	addDifferences(offsets, slices.Backward(texts))
	return offsets
}

// lastDifferences returns the offsets at which each text last differs from the others.
func lastDifferences(texts []string) map[string][]int {
	byMirror := map[string]string{}
	for _, text := range texts {
		mirror := []byte(text)
		slices.Reverse(mirror)
		byMirror[string(mirror)] = text
	}
	offsets := map[string][]int{}
	for mirror, fromEnd := range firstDifferences(slices.Sorted(maps.Keys(byMirror))) {
		text := byMirror[mirror]
		for _, n := range fromEnd {
			offsets[text] = append(offsets[text], len(text)-1-n)
		}
	}
	return offsets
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
