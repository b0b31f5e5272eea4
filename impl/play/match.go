package play

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

// This file splits a line into words, and finds them in the text of a message, a role or a response.

const quotedPattern = `"(?:[^"\\]|\\.)*"|` + "`[^`]*`"

var (
	quotedText  = regexp.MustCompile(quotedPattern)
	wordPattern = regexp.MustCompile(`(?:` + quotedPattern + `|\S)+`)
)

// splitWords splits a line at the spaces outside quotes. A word that begins with # starts a comment.
func splitWords(line string) []string {
	words := strings.Fields(line)
	if strings.ContainsAny(line, "\"`") {
		words = wordPattern.FindAllString(strings.Join(words, " "), -1)
	}
	if i := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "#") }); i >= 0 {
		return words[:i]
	}
	return words
}

// A pattern is a list of terms, which a text must all have, in any order. A term is a word, or
// several words that only make sense together: voters=[N1 N3] must not match voters=[N1 N2 N3].
type pattern []string

// wordPair matches two words of which the second is the argument of the first.
var wordPair = regexp.MustCompile(`^((admit|remove) N\d+|(read|disk) [0-9a-f]+)$`)

func newPattern(words []string) (p pattern) {
	for len(words) > 0 {
		n := wordsInBrackets(words)
		if n == 0 { // the words quote only the beginning of a list
			return append(p, words...)
		}
		if len(words) > 1 && wordPair.MatchString(words[0]+" "+words[1]) {
			n = 2
		}
		p, words = append(p, strings.Join(words[:n], " ")), words[n:]
	}
	return p
}

// wordsInBrackets returns the least number of words that close all brackets that they open, or 0.
func wordsInBrackets(words []string) int {
	depth := 0
	for i, word := range words {
		for _, c := range withoutTexts(word) {
			if strings.ContainsRune("([{", c) {
				depth++
			} else if strings.ContainsRune(")]}", c) {
				depth--
			}
		}
		if depth <= 0 {
			return i + 1
		}
	}
	return 0
}

// withoutTexts empties the quoted texts in s.
func withoutTexts(s string) string {
	if !strings.Contains(s, `"`) {
		return s
	}
	return quotedText.ReplaceAllStringFunc(s, func(text string) string { return text[:1] + text[:1] })
}

func (p pattern) matches(text string) bool {
	return !slices.ContainsFunc(p, func(term string) bool { return !hasTerm(text, term) })
}

// hasTerm reports whether the term is in the text, between spaces or as an item of a list. A request
// may omit its node, as in c1#1 for c1#1@N2. A ballot or a quoted text may omit its key.
func hasTerm(text, term string) bool {
	before, after := " {[:", " }],@"
	if strings.HasPrefix(term, "(") || strings.HasPrefix(term, `"`) {
		before += "="
	}
	for start := 0; ; start++ {
		i := strings.Index(text[start:], term)
		if i < 0 {
			return false
		}
		start += i
		end := start + len(term)
		begins := start == 0 || strings.IndexByte(before, text[start-1]) >= 0
		if begins && (end == len(text) || strings.IndexByte(after, text[end]) >= 0) {
			return true
		}
	}
}

// hasAll reports whether the text has all words.
func hasAll(text string, words []string) bool { return newPattern(words).matches(text) }

// isLink reports whether a word has the form N1->N2.
func isLink(word string) bool { return strings.HasPrefix(word, "N") && strings.Contains(word, "->N") }

// Matches reports whether e has all words. The star of *->N3 stands for any node.
func Matches(e paxos.Envelope, words []string) bool {
	return newPattern(splitWords(strings.Join(words, " "))).matchesMessage(e)
}

func (p pattern) matchesMessage(e paxos.Envelope) bool {
	// Formatting a message is slow, and a command that begins with a link rules out most.
	if len(p) > 0 && isLink(p[0]) && p[0] != e.From.String()+"->"+e.To.String() {
		return false
	}
	return p.matches(messageWords(e))
}

// messageWords returns the text of e, with the other words that select it.
func messageWords(e paxos.Envelope) string {
	return fmt.Sprintf("%v all *->* *->%v %v->*", e, e.To, e.From)
}
