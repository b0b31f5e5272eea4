package scenario

import (
	"slices"
	"strings"
)

// An eventLog has the texts of one kind of event so far, such as the messages that were sent. An
// expectation such as "expect sent Accept slot=2" searches it for a pattern. A pattern is a list of
// terms, such as "Accept" and "slot=2", that a text must all have; see match.go.
//
// A long scenario may have an expectation for each of its moves, so a search must not read all
// texts. The log therefore indexes the texts by token, which is a piece between separators, such as
// "slot" or "2". A search reads only the texts that have the pattern's rarest token.
type eventLog struct {
	texts    []string
	byToken  map[string][]int // the indices of the texts that have each token, in ascending order
	searched map[string]int   // for each pattern, the number of texts that are known not to match
}

// anyToken is in every text, so that a pattern without words finds all texts.
const anyToken = ""

func (l *eventLog) add(text string) {
	if l.byToken == nil {
		l.byToken, l.searched = map[string][]int{}, map[string]int{}
	}
	n := len(l.texts)
	l.texts = append(l.texts, text)
	for _, token := range append(tokensOf(text), anyToken) {
		if have := l.byToken[token]; len(have) == 0 || have[len(have)-1] != n {
			l.byToken[token] = append(have, n)
		}
	}
}

// tokensOf splits a text at every character that can be the boundary of a term. So if a text has a
// term, it has all tokens of the term.
func tokensOf(text string) []string {
	separators := itemBoundary.before + itemBoundary.after + "="
	return strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(separators, c) })
}

// find returns the index of the first text that matches p, or -1.
func (l *eventLog) find(p pattern) int {
	key := strings.Join(p, " ")
	for _, i := range l.candidates(key) {
		if p.matches(l.texts[i]) {
			l.searched[key] = i
			return i
		}
	}
	if l.searched != nil {
		l.searched[key] = len(l.texts)
	}
	return -1
}

// candidates returns the indices of the texts that have the rarest token of a pattern. It leaves
// out those that an earlier search for the pattern has ruled out.
func (l *eventLog) candidates(pattern string) []int {
	indices := l.byToken[anyToken]
	for _, token := range tokensOf(pattern) {
		if have := l.byToken[token]; len(have) < len(indices) {
			indices = have
		}
	}
	first, _ := slices.BinarySearch(indices, l.searched[pattern])
	return indices[first:]
}
