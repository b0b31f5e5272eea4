package abbrev

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Different values may look the same, as "café" does with one rune for é and with two. This file
// writes the difference as escapes. It does so only if both values are shown, so ordinary accented
// text stays as it is.

// atom matches a quoted string, or a word outside of one.
var atom = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[^\s"\[\]{}=]+`)

// Revealer returns a function that makes the values in some texts look different. If two of their
// words or quoted strings look alike, it escapes the characters in which they differ.
func Revealer(texts ...string) func(text string) string {
	escaped := map[string]string{}
	if slices.ContainsFunc(texts, func(text string) bool { return !isASCII(text) }) {
		byLook := map[string][]string{}
		for _, text := range texts {
			for _, value := range atom.FindAllString(text, -1) {
				if look := lookOf(value); !slices.Contains(byLook[look], value) {
					byLook[look] = append(byLook[look], value)
				}
			}
		}
		for _, alike := range byLook {
			if len(alike) > 1 {
				escapeDifferences(alike, escaped)
			}
		}
	}
	return func(text string) string {
		if len(escaped) == 0 {
			return text
		}
		return atom.ReplaceAllStringFunc(text, func(value string) string { return cmp.Or(escaped[value], value) })
	}
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII })
}

// escapeDifferences adds a form of each value to escaped, in which only the characters that all
// values share are left as they are.
func escapeDifferences(values []string, escaped map[string]string) {
	var all [][]string
	for _, value := range values {
		all = append(all, characters(value))
	}
	for i, value := range values {
		var b strings.Builder
		for at, c := range all[i] {
			differs := slices.ContainsFunc(all, func(other []string) bool { return at >= len(other) || other[at] != c })
			for _, r := range c {
				if differs && r > unicode.MaxASCII {
					b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
				} else {
					b.WriteRune(r)
				}
			}
		}
		escaped[value] = b.String()
	}
}

// twins are the Cyrillic and Greek letters and the punctuation that fonts draw like the ASCII
// character at the same index of originals. Normalization does not relate them.
var (
	twins     = []rune("аеорсухіјѕАВЕКМНОРСТХІЈЅ" + "ονΑΒΕΖΗΙΚΜΝΟΡΤΥΧ" + "‐‒–−‘’ʼ")
	originals = []rune("aeopcyxijsABEKMHOPCTXIJS" + "ovABEZHIKMNOPTYX" + "----'''")
)

// lookOf returns the same for texts that a reader cannot tell apart.
func lookOf(text string) string {
	return strings.Map(func(r rune) rune {
		if r <= unicode.MaxASCII {
			return r
		}
		if i := slices.Index(twins, r); i >= 0 {
			return originals[i]
		}
		if unicode.In(r, unicode.Join_Control, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point) {
			return -1
		}
		return r
	}, norm.NFKD.String(JoinEmoji(text)))
}

var escapedJoiner = regexp.MustCompile(`([\p{So}\p{Sk}\x{fe0f}])\\u200d`)

// JoinEmoji undoes the escapes with which quoting breaks an emoji such as 👩‍🔬 into its parts.
func JoinEmoji(text string) string {
	if !strings.Contains(text, `\u200d`) {
		return text
	}
	return escapedJoiner.ReplaceAllString(text, "$1\u200d")
}
