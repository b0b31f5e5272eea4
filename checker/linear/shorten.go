package linear

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/internal/text/abbrev"
)

// A value may be a document of many kilobytes, and a violation may lie in one of its characters.
// This file shortens the values that a report or a page shows together. Each value has one short
// form, which shows where it differs from the other values, and no two values look the same.

// The numbers of characters that are shown.
const (
	valueLength   = 44  // of a value; a quoted UUID or SHA-1 stays whole
	keyLength     = 100 // of a key
	barLength     = 240 // of an input or a response in a bar, which may have many values
	tooltipLength = 1000
)

// A shortener has the short forms of some long values and keys.
type shortener struct {
	reveal func(string) string // escapes what tells values apart that look alike
	cut    *strings.Replacer   // replaces the revealed values by their short forms

	// isValue has the words that are shortened as one value, even if they are lists: those that a
	// client wrote whole, the responses beside such a list, and those whose first items would not
	// tell them apart.
	isValue map[string]bool
}

// newShortener returns the shortener for some operations of a machine, and for a counterexample and
// a subhistory, which may be nil.
func newShortener(machine string, operations []Operation, bad *Counterexample, subhistory *Smallest) *shortener {
	operations = slices.Clone(operations)
	var texts, whole, keys []string
	if subhistory != nil {
		for _, o := range subhistory.Operations {
			operations = append(operations, subhistory.recorded(o))
		}
		texts = append(texts, subhistory.Initial)
	}
	if bad != nil {
		for _, o := range []*Operation{bad.Operation, bad.Other} {
			if o != nil {
				operations = append(operations, *o)
			}
		}
	}

	model := machineNamed(machine)
	s := &shortener{isValue: listsAsValues(operations, model.SpansKeys)}
	for _, o := range operations {
		texts, whole = append(texts, o.Input, s.cutLists(o.Output)), append(whole, o.Output)
		if model.Keys != nil {
			keys = append(keys, model.Keys(o.Input)...)
		}
	}
	if bad != nil {
		found, wanted := s.responses(bad)
		texts = append(texts, found)
		for _, list := range [][]string{wanted, bad.states} {
			texts = append(texts, list[:min(len(list), optext.MaxListed)]...)
		}
	}

	s.reveal = abbrev.Revealer(slices.Concat(texts, whole)...)
	isKey := map[string]bool{}
	for i, key := range keys {
		keys[i], isKey[key] = s.reveal(key), true
	}
	var values []string
	for _, text := range texts {
		values = s.appendValues(values, slices.DeleteFunc(optext.Split(text), func(w string) bool { return isKey[w] }))
	}
	short := abbrev.Distinct(values, valueLength)
	shortKeys := abbrev.Distinct(keys, keyLength)
	for _, key := range keys {
		if len(key) > valueLength {
			short[key] = cmp.Or(shortKeys[key], key)
		}
	}

	// One value may begin with another, and a Replacer takes the first that matches.
	var pairs []string
	for _, long := range slices.Backward(slices.Sorted(maps.Keys(short))) {
		pairs = append(pairs, long, short[long])
	}
	s.cut = strings.NewReplacer(pairs...)
	return s
}

// listsAsValues returns the isValue of a shortener.
func listsAsValues(operations []Operation, areTransactions bool) map[string]bool {
	isValue, hasLongList := map[string]bool{}, false
	for _, o := range operations {
		arguments := optext.Split(o.Input)
		if areTransactions { // Each word is an access, such as [w x 1].
			accesses := arguments
			arguments = nil
			for _, access := range accesses {
				items, _ := optext.Items(access)
				arguments = append(arguments, items...)
			}
		}
		for _, word := range arguments {
			isValue[word] = true
			hasLongList = hasLongList || len(word) > valueLength && word[0] == '['
		}
	}

	abbreviated := map[string]string{}
	for _, o := range operations {
		for _, word := range optext.Split(o.Output) {
			isValue[word] = isValue[word] || hasLongList // It may be a damaged copy of that list.
			short := optext.AbbreviateLists(word)
			if other, seen := abbreviated[short]; seen && other != word {
				isValue[word], isValue[other] = true, true
			}
			abbreviated[short] = word
		}
	}
	return isValue
}

// appendValues appends the words that may need a short form. Those of a list are its items.
func (s *shortener) appendValues(values, words []string) []string {
	for _, word := range words {
		if len(word) <= valueLength {
			continue
		}
		if items, isList := optext.Items(word); isList && !s.isValue[word] {
			values = s.appendValues(values, items)
		} else {
			values = append(values, s.reveal(word))
		}
	}
	return values
}

// cutLists leaves only the first items of a response's long lists, unless they count as values.
func (s *shortener) cutLists(output string) string {
	words := optext.Split(output)
	for i, word := range words {
		if !s.isValue[word] {
			words[i] = optext.AbbreviateLists(word)
		}
	}
	return strings.Join(words, " ")
}

// responses returns the wrong response and the expected ones, with their long lists cut.
func (s *shortener) responses(c *Counterexample) (found string, wanted []string) {
	found, wanted = c.alternatives()
	if c.Rule != RuleOrder {
		return found, wanted
	}
	for i, want := range wanted[:min(len(wanted), optext.MaxListed)] {
		hasSeveralReads := len(optext.Split(want)) > 1 // as a transaction may have
		if hasSeveralReads || s.isValue[want] && s.isValue[found] {
			wanted[i] = s.cutLists(want)
		} else {
			wanted[i] = difference(want, found)
		}
	}
	return s.cutLists(found), wanted
}

// shorten returns a text with the short forms of its values.
func (s *shortener) shorten(text string) string { return s.cut.Replace(s.reveal(text)) }

// show is like shorten, but also escapes control characters.
func (s *shortener) show(text string) string {
	return abbrev.JoinEmoji(optext.Printable(s.shorten(text)))
}

// showState is like shorten, for a state, which may have several lines and many values.
func (s *shortener) showState(state string, length int) string {
	return abbrev.Truncate(abbrev.JoinEmoji(s.shorten(state)), length)
}
