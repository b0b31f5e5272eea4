package scenario

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file selects messages, roles and responses by their words.
//
// In a scenario, the move "deliver Accept N1->N2" selects every message in flight whose printed
// text has both words. So a user can copy words from the output, and needs no other syntax. The
// file splits a line into words, groups those into the terms of a pattern, and looks for each term
// in a text.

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
// The order matters only among terms that describe several items of a list: see items.go.
type pattern []string

// wordPair matches two words of which the second is the argument of the first.
var wordPair = regexp.MustCompile(`^((admit|remove) N\d+|(read|disk) [0-9a-f]+)$`)

// newPattern groups words into terms. A list in brackets is one term, and so is a wordPair.
func newPattern(words []string) (p pattern) {
	for len(words) > 0 {
		n := wordsInBrackets(words)
		if n == 0 { // the words are only the beginning of a list
			return append(p, words...)
		}
		if len(words) > 1 && wordPair.MatchString(words[0]+" "+words[1]) {
			n = 2
		}
		p, words = append(p, sortList(strings.Join(words[:n], " "))), words[n:]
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

// withoutTexts empties the quoted texts in s, so that their contents are not taken for syntax.
func withoutTexts(s string) string {
	if !strings.Contains(s, `"`) {
		return s
	}
	return quotedText.ReplaceAllStringFunc(s, func(text string) string { return text[:1] + text[:1] })
}

// A boundary has the characters that may stand before and after a term.
type boundary struct{ before, after string }

// With the "@", a request may omit its node, as in c1#1 for c1#1@N2.
var (
	wordBoundary = boundary{before: " ", after: " @"}
	itemBoundary = boundary{before: " {[:", after: " @}],"} // a word, or an item of a list
)

func (p pattern) matches(text string) bool { return p.matchesWithin(itemBoundary, text) }

// matchesWithin reports whether the text has all terms, each between the characters of b.
func (p pattern) matchesWithin(b boundary, text string) bool {
	lacksTerm := slices.ContainsFunc(p, func(term string) bool {
		// A list of votes may omit its requests, as in accepted={2:(1,N1) "add x 5"}.
		isList := strings.Contains(term, "={")
		return !b.find(text, term) && !(isList && b.find(requestOfVote.ReplaceAllString(text, ""), term))
	})
	return !lacksTerm && p.describesItems(text)
}

var requestOfVote = regexp.MustCompile(` c\d+#\d+@N\d+`)

// hasTerm reports whether the term is a word of the text, or an item of one of its lists.
func hasTerm(text, term string) bool { return itemBoundary.find(text, term) }

// find reports whether the term is in the text. A ballot or a quoted text may omit its key.
func (b boundary) find(text, term string) bool {
	before, after := b.before, b.after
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

// Matches reports whether the words select e, as in "deliver". The star of *->N3 stands for any node.
func Matches(e paxos.Envelope, words []string) bool {
	return newSelector(newPattern(splitWords(strings.Join(words, " ")))).selects(e)
}

// A selector is a pattern for messages in flight. Its link and type rule out most messages without
// formatting them, which is slow.
type selector struct {
	pattern
	from, to paxos.Address // 0 unless the pattern has a link such as N1->N2
	kind     reflect.Type  // nil unless the pattern names a type of message
}

var messagesByName = sync.OnceValue(trace.Messages)

func newSelector(p pattern) selector {
	s := selector{pattern: p}
	for _, term := range p {
		if m, ok := messagesByName()[term]; ok {
			s.kind = reflect.TypeOf(m)
		} else if from, to, ok := strings.Cut(term, "->"); ok {
			// The address stays 0 for a star, or any other text.
			_, _ = s.from.UnmarshalText([]byte(from)), s.to.UnmarshalText([]byte(to))
		}
	}
	return s
}

// selects reports whether e has all terms. It looks into lists only if the pattern names the
// message's type, so that drop "add x 5" spares a Promise that reports a vote for that command.
func (s selector) selects(e paxos.Envelope) bool {
	switch {
	case s.from != 0 && s.from != e.From, s.to != 0 && s.to != e.To:
		return false
	case s.kind == nil:
		return s.matchesWithin(wordBoundary, messageWords(e))
	}
	return s.kind == reflect.TypeOf(e.Message) && s.matches(messageWords(e))
}

// messageWords returns the text of e, followed by the wildcards that select it too.
func messageWords(e paxos.Envelope) string {
	return fmt.Sprintf("%v all *->* *->%v %v->*", e, e.To, e.From)
}
