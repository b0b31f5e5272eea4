package scenario

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/internal/text/spelling"
)

// This file refuses a pattern that nothing can match, such as "Acept slot=2". After "expect no",
// such a pattern would always hold, and elsewhere it would fail as if the protocol were wrong.
//
// A pattern is the words, or terms, by which a line of a scenario selects messages, roles or
// responses (match.go). A form describes the texts of one type, such as Accept. The shape of a term
// is the term without its particular values, so slot=2 and slot=7 have the same shape (forms.go). A
// pattern is possible if one form allows the shapes of all its terms.
//
// A move calls checkPattern only if its pattern has no match. So a pattern that matches is never
// refused, even if the forms are incomplete.

// A vocabulary has the forms of all things among which a move selects.
type vocabulary struct {
	noun     string // what the things are, such as "message"
	forms    []form
	keywords []string // other words that the move takes in this place, for suggestions

	hasOutputs bool // its quoted texts are outputs, and not commands
}

func messageVocabulary() vocabulary { return vocabulary{noun: "message", forms: messageForms()} }

func (v vocabulary) allows(shape string) bool {
	return slices.ContainsFunc(v.forms, func(f form) bool { return f.allows(shape) })
}

var (
	nodePattern = regexp.MustCompile(`\bN\d+\b`)
	namePattern = regexp.MustCompile(`\b[A-Za-z_]{2,}=?`)
)

// checkPattern returns an error if nothing in the vocabulary can match p, in any run of the cluster.
func (w *World) checkPattern(v vocabulary, p pattern) error {
	forms := v.forms               // the forms that allow all terms so far
	earlier := map[string]string{} // the last term with each shape
	for _, term := range p {
		if err := cmp.Or(w.checkNodes(term), checkList(term)); err != nil {
			return err
		}
		shape := shapeOf(term)
		// A bare number could match only a part of a list, but its author probably means a slot.
		if shape == "0" {
			return v.unknownWord(term, p)
		}
		if !v.allows(shape) {
			if !w.isPartOfText(shape) {
				return v.unknownWord(term, p)
			}
			shape = `""` // the shape of every quoted text
		}

		other, isRepeated := earlier[shape]
		earlier[shape] = term
		needsSeveral := isRepeated && other != term // as in slot=2 slot=3
		forms = slices.DeleteFunc(slices.Clone(forms), func(f form) bool {
			hasTooFew := needsSeveral && !f.allowsSeveral(shape)
			return hasTooFew || !f.allows(shape)
		})
		if len(forms) == 0 {
			return fmt.Errorf("no %s can have all these words at once%s", v.noun, v.exampleFor(p))
		}
	}
	return checkLinks(p)
}

// checkNodes refuses a node that is neither in the cluster nor in an injected message.
func (w *World) checkNodes(term string) error {
	for _, name := range nodePattern.FindAllString(withoutTexts(term), -1) {
		if _, err := w.member(name); err != nil && !w.injectedNodes[name] {
			return err
		}
	}
	return nil
}

// isPartOfText reports whether a command or a state of this run has an inner word with the given
// shape, such as bob in "transfer ann bob 5".
func (w *World) isPartOfText(shape string) bool {
	has := func(text string) bool {
		words := strings.Fields(shapeOf(text))
		return len(words) > 2 && slices.Contains(words[1:len(words)-1], shape)
	}
	for _, state := range w.states {
		if has(state) {
			return true
		}
	}
	return slices.ContainsFunc(w.calls, func(c *Call) bool { return has(c.Input) })
}

// checkLinks refuses links that contradict each other, such as N1->* and N2->N3.
func checkLinks(p pattern) error {
	var named [2]string // the sender and the receiver
	for _, term := range p {
		from, to, isLink := strings.Cut(withoutTexts(term), "->")
		for i, node := range []string{from, to} {
			if !isLink || node == "*" {
				continue
			}
			if named[i] != "" && named[i] != node {
				return fmt.Errorf("a message has one sender and one receiver, not both %s and %s", named[i], node)
			}
			named[i] = node
		}
	}
	return nil
}

// refuseLoneNode refuses a node as a word of its own in an expectation about messages or values.
// The node would match only by chance, as in "admit N2".
func refuseLoneNode(p pattern) error {
	for _, term := range p {
		if nodePattern.FindString(term) == term {
			return fmt.Errorf(`a node alone selects nothing: write %s->* for a sender, *->%[1]s for a receiver, `+
				`or "expect %[1]s …" for a role`, term)
		}
	}
	return nil
}

// unknownWord returns the error for a term of p that nothing can have.
func (v vocabulary) unknownWord(term string, p pattern) error {
	problem := fmt.Sprintf("no %s can have the word %s", v.noun, quoteTerm(term))
	key, value, isField := strings.Cut(truncate(term), "=")
	if isField {
		key += "="
	}
	var known []string
	for _, word := range v.words() {
		if strings.HasSuffix(word, "=") == isField {
			known = append(known, word)
		}
	}
	if namePattern.FindString(key) == key && len(known) > 0 && !slices.Contains(known, key) {
		problem += fmt.Sprintf("; the nearest known word is %s", quoteTerm(nearest(key, known)+value))
	}
	return fmt.Errorf("%s%s", problem, v.exampleFor(p))
}

func quoteTerm(term string) string {
	if strings.Contains(term, `"`) {
		return truncate(term)
	}
	return strconv.Quote(truncate(term))
}

// words returns the names in the vocabulary, and its keys with their equals signs.
func (v vocabulary) words() []string {
	words := slices.Clone(v.keywords)
	for _, f := range v.forms {
		words = append(words, namePattern.FindAllString(strings.Join(f.shapes, " "), -1)...)
	}
	slices.Sort(words)
	return slices.DeleteFunc(slices.Compact(words), func(word string) bool {
		// The "from" of N2(from 5) is no word, for example.
		return !v.allows(shapeOf(word)) && !strings.HasSuffix(word, "=") && !slices.Contains(v.keywords, word)
	})
}

// nearest returns the known word that is most like the typed one, whatever their case. An
// abbreviation counts as one mistake.
func nearest(typed string, known []string) string {
	typed = strings.ToLower(typed)
	distance := func(word string) int {
		word = strings.ToLower(word)
		d := spelling.Distance(typed, word)
		if strings.HasPrefix(word, typed) {
			return min(d, 1)
		}
		return d
	}
	return slices.MinFunc(known, func(a, b string) int { return distance(a) - distance(b) })
}

// exampleFor ends an error about p. It shows the form that p names, or else lists the forms.
func (v vocabulary) exampleFor(p pattern) string {
	i := slices.IndexFunc(v.forms, func(f form) bool { return slices.Contains(p, f.name) })
	if i >= 0 || v.forms[0].name == "" {
		return "; an example is: " + v.forms[max(i, 0)].example
	}
	var names []string
	for _, f := range v.forms {
		if !slices.Contains(names, f.name) {
			names = append(names, f.name)
		}
	}
	return "; the types are " + strings.Join(names, ", ")
}
