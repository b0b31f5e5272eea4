package play

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/paxos"
)

func (w *World) doExpect(words []string) error {
	switch words[0] {
	case "answer":
		want := strings.Join(words[1:], " ")
		if !slices.Contains(w.answers, want) {
			return expectationError{text: fmt.Sprintf("no such response; the responses are %v", w.answers),
				expected: "the client gets " + want, found: w.describeResponses(want)}
		}
		return nil
	case "chosen":
		return w.expectChosen(words[1:])
	case "sent":
		if !slices.ContainsFunc(w.sent, func(e paxos.Envelope) bool { return Matches(e, words[1:]) }) {
			return failf("no such message has been sent")
		}
		return nil
	case "timer":
		return w.expectTimer(words[1:])
	case "down":
		m, err := w.member(strings.Join(words[1:], " "))
		if err == nil && m.Node != nil {
			return failf("%v is running", m.Address)
		}
		return err
	case "no":
		for _, e := range w.Flight {
			if Matches(e, words[1:]) {
				return expectationError{text: fmt.Sprintf("unexpected message in flight: %v", e),
					expected: "no " + strings.Join(words[1:], " ") + " is sent", found: fmt.Sprint(e, " is sent")}
			}
		}
		return nil
	}
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	if len(words) > 2 && words[1] == "no" {
		return m.expectNone(words[2:])
	}
	return m.expectSome(words[1:])
}

func (w *World) expectChosen(words []string) error {
	for _, slot := range w.ballots.Slots() {
		for _, r := range w.ballots.Rounds(slot) {
			if r.Chosen && hasAll(fmt.Sprintf("slot=%d bal=%v %v", slot, r.Ballot, r.Value), words) {
				return nil
			}
		}
	}
	return failf("no majority has voted for that in one ballot")
}

// expectTimer checks the time of a pending timer. Scenarios have no clock, so no step shows it.
func (w *World) expectTimer(words []string) error {
	want, err := time.ParseDuration(words[len(words)-1])
	if len(words) != 3 || err != nil {
		return errors.New(`expected a node, a timer and a time, as in "expect timer N2 ElectionTimeout 50ms"`)
	}
	m, err := w.runningMember(words[0])
	if err != nil {
		return err
	}
	due := m.matchingTimers(words[1:2])
	if len(due) == 0 {
		return failf("%v has no such timer; it has %s", m.Address, m.describeTimers())
	}
	if got := m.delays[due[0].Kind]; got != want {
		describe := func(d time.Duration) string { return fmt.Sprintf("%v sets its %v to %v", m.Address, due[0].Kind, d) }
		return expectationError{text: describe(got), expected: describe(want), found: describe(got)}
	}
	return nil
}

// describeResponses says which responses there are to the request that want responds to.
func (w *World) describeResponses(want string) string {
	request, _, _ := strings.Cut(want, " slot=")
	got := slices.DeleteFunc(slices.Clone(w.answers), func(a string) bool { return !strings.HasPrefix(a, request+" ") })
	if len(got) == 0 {
		return "the client gets no response"
	}
	return "the client gets " + strings.Join(got, ", ")
}

func (m *Member) expectNone(words []string) error {
	expected := fmt.Sprintf("%v has no %s", m.Address, strings.Join(words, " "))
	for _, r := range m.Node.Roles() {
		if hasAll(Describe(r), words) {
			return expectationError{text: fmt.Sprintf("unexpected role: %v %s", m.Address, Describe(r)),
				expected: expected, found: fmt.Sprintf("%v has %s", m.Address, Describe(r))}
		}
	}
	if due := m.matchingTimers(words); len(due) > 0 {
		return expectationError{text: fmt.Sprintf("unexpected timer at %v: %v", m.Address, due[0].Kind),
			expected: expected, found: fmt.Sprintf("%v has the timer %v", m.Address, due[0].Kind)}
	}
	return nil
}

func (m *Member) expectSome(words []string) error {
	for _, r := range m.Node.Roles() {
		if hasAll(Describe(r), words) {
			return nil
		}
	}
	roles := m.describeRoles(words[:1])
	return expectationError{text: "no role matches; the node has " + roles,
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
