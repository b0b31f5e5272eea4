package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file carries out the move "expect", with which a scenario asserts something.
//
//	expect [no] answer|chosen|sent WORDS   about all that has happened so far
//	expect no WORDS                        about the messages that are in flight now
//	expect N1 [no] WORDS                   about the roles and timers of a node
//	expect timer N1 KIND TIME, expect down N1
//
// The words form a pattern, which is matched against the texts of those things; see match.go. A
// misspelled pattern matches nothing, so after "no" it would always hold. If a pattern has no
// match, checkPattern therefore makes sure that something could match it, and checkDenial that the
// scenario submits the commands that the pattern names. An error of those two marks the line as
// invalid. A valid expectation that is false returns the error type failure instead, often through
// failf.

// expectKeywords are the words that may follow "expect", besides a node.
var expectKeywords = []string{"answer", "chosen", "sent", "timer", "down", "no"}

func (w *World) doExpect(words []string) error {
	switch words[0] {
	case "answer", "chosen", "sent":
		return w.expectEvent(words[0], words[1:])
	case "timer":
		return w.expectTimer(words[1:])
	case "down":
		m, err := w.member(strings.Join(words[1:], " "))
		if err == nil && m.Node != nil {
			return failf("%v is running", m.Address)
		}
		return err
	case "no":
		if slices.Contains(eventKeywords, words[1]) {
			return w.expectNoEvent(words[1], words[2:])
		}
		return w.expectNoMessage(words[1:])
	}
	if !nodePattern.MatchString(strings.ToUpper(words[0])) {
		return fmt.Errorf("unknown word %q: must be a node or one of %s; the nearest is %q", truncate(words[0]),
			strings.Join(expectKeywords, ", "), nearest(truncate(words[0]), expectKeywords))
	}
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	if len(words) > 2 && words[1] == "no" {
		if err := m.expectNone(words[2:]); err != nil {
			return err
		}
		v, p := m.vocabulary(), newPattern(words[2:])
		return cmp.Or(w.checkPattern(v, p), w.checkDenial(v, p))
	}
	if err := m.expectSome(words[1:]); err != nil {
		return cmp.Or(w.checkPattern(m.vocabulary(), newPattern(words[1:])), err)
	}
	return nil
}

// eventKeywords name the expectations that are about the whole run so far.
var eventKeywords = []string{"answer", "chosen", "sent"}

// findEvent returns the first response, chosen value or sent message that has all words, or "". If
// none could ever have them, that is an error.
func (w *World) findEvent(keyword string, words []string) (found string, err error) {
	p := newPattern(words)
	switch keyword {
	case "answer":
		if i := w.answers.find(p); i >= 0 {
			return w.answers.texts[i], nil
		}
	case "chosen":
		if i := w.chosenValues().find(p); i >= 0 {
			return w.chosen.texts[i], nil
		}
	case "sent":
		if err := refuseLoneNode(p); err != nil { // even if it matches: its author means a sender or a receiver
			return "", err
		}
		// Formatting is slow, so the log gets the messages' texts only when a search needs them.
		for _, e := range w.sent[len(w.sentLog.texts):] {
			w.sentLog.add(messageWords(e))
		}
		if i := w.sentLog.find(p); i >= 0 {
			return w.sent[i].String(), nil
		}
	}
	return "", cmp.Or(refuseLoneNode(p), w.checkPattern(eventVocabulary(keyword), p))
}

// eventVocabulary returns the words that the events of a keyword can have.
func eventVocabulary(keyword string) vocabulary {
	switch keyword {
	case "answer":
		return vocabulary{noun: "response", forms: responseForms(), hasOutputs: true}
	case "chosen":
		return vocabulary{noun: "chosen value", forms: chosenForms()}
	}
	return messageVocabulary()
}

func (w *World) expectEvent(keyword string, words []string) error {
	switch found, err := w.findEvent(keyword, words); {
	case err != nil || found != "":
		return err
	case keyword == "chosen":
		return failf("no majority has voted for that in one ballot")
	case keyword == "sent":
		return failf("no such message has been sent")
	}
	return failure{text: fmt.Sprintf("no such response; the responses are %v", w.answers.texts),
		expected: "the client gets " + strings.Join(words, " "), found: w.describeResponses(newPattern(words)[0])}
}

func (w *World) expectNoEvent(keyword string, words []string) error {
	switch found, err := w.findEvent(keyword, words); {
	case err != nil:
		return err
	case found == "":
		return w.checkDenial(eventVocabulary(keyword), newPattern(words))
	case keyword == "chosen":
		return failf("a majority has voted for %s", found)
	case keyword == "sent":
		return failf("such a message has been sent: %s", found)
	default:
		return failf("there has been such a response: %s", found)
	}
}

func (w *World) expectNoMessage(words []string) error {
	p := newPattern(words)
	if err := refuseLoneNode(p); err != nil {
		return err
	}
	if i := slices.IndexFunc(w.Flight, newSelector(p).selects); i >= 0 {
		return failure{text: fmt.Sprintf("unexpected message in flight: %v", w.Flight[i]),
			expected: "no " + strings.Join(words, " ") + " is sent", found: fmt.Sprint(w.Flight[i], " is sent")}
	}
	v := messageVocabulary()
	v.keywords = eventKeywords
	return cmp.Or(w.checkPattern(v, p), w.checkDenial(v, p))
}

// vocabulary returns the words that the roles and timers of m can have.
func (m *Member) vocabulary() vocabulary {
	forms := slices.Concat(roleForms(), m.timerForms())
	return vocabulary{noun: "role or timer", forms: forms, keywords: []string{"no"}}
}

// expectTimer checks the duration to which a pending timer was set. Scenarios have no clock, so no
// step shows it.
func (w *World) expectTimer(words []string) error {
	want, err := time.ParseDuration(words[len(words)-1])
	if len(words) != 3 || err != nil {
		return errors.New(`expected a node, a timer and a time, as in "expect timer N2 ElectionTimeout 50ms"`)
	}
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	pending := m.matchingTimers(words[1:2])
	if len(pending) == 0 {
		return cmp.Or(w.checkTimer(m, words[1:2]),
			failf("%v has no such timer; it has %s", m.Address, m.describeTimers()))
	}
	if got := m.delays[pending[0].Kind]; got != want {
		describe := func(d time.Duration) string {
			return fmt.Sprintf("%v sets its %v to %v", m.Address, pending[0].Kind, d)
		}
		return failure{text: describe(got), expected: describe(want), found: describe(got)}
	}
	return nil
}

// describeResponses says which responses there are to a request, such as c1#1.
func (w *World) describeResponses(request string) string {
	got := slices.DeleteFunc(slices.Clone(w.answers.texts), func(a string) bool { return !hasTerm(a, request) })
	if len(got) == 0 {
		return "the client gets no response"
	}
	return "the client gets " + strings.Join(got, ", ")
}

// expectNone fails if a role or a timer of m has all words.
func (m *Member) expectNone(words []string) error {
	expected := fmt.Sprintf("%v has no %s", m.Address, strings.Join(words, " "))
	for _, r := range m.Node.Roles() {
		if hasAll(Describe(r), words) {
			return failure{text: fmt.Sprintf("unexpected role: %v %s", m.Address, Describe(r)),
				expected: expected, found: fmt.Sprintf("%v has %s", m.Address, Describe(r))}
		}
	}
	if pending := m.matchingTimers(words); len(pending) > 0 {
		return failure{text: fmt.Sprintf("unexpected timer at %v: %v", m.Address, pending[0].Kind),
			expected: expected, found: fmt.Sprintf("%v has the timer %v", m.Address, pending[0].Kind)}
	}
	return nil
}

// expectSome fails unless a role or a timer of m has all words.
func (m *Member) expectSome(words []string) error {
	for _, r := range m.Node.Roles() {
		if hasAll(Describe(r), words) {
			return nil
		}
	}
	if len(m.matchingTimers(words)) > 0 {
		return nil
	}
	roles := m.describeRoles(words[:1])
	return failure{text: "no role matches; the node has " + roles,
		expected: fmt.Sprintf("%v has %s", m.Address, strings.Join(words, " ")),
		found:    fmt.Sprintf("%v has %s", m.Address, m.describeLike(words))}
}

// describeLike describes the role that the first word names, with only the fields that the other
// words mention.
func (m *Member) describeLike(words []string) string {
	for _, r := range m.Node.Roles() {
		if hasAll(roleName(r), words[:1]) {
			return words[0] + selectFields(Describe(r), words[1:])
		}
	}
	return "no " + words[0]
}

// describeRoles describes the roles of m whose names have all words. If there are none, it lists
// the names of all roles of m.
func (m *Member) describeRoles(words []string) string {
	var described, names []string
	for _, r := range m.Node.Roles() {
		if names = append(names, roleName(r)); len(words) > 0 && hasAll(roleName(r), words) {
			described = append(described, Describe(r))
		}
	}
	if len(described) == 0 {
		return strings.Join(names, ", ")
	}
	return strings.Join(described, "; ")
}
