package explore

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/space"
)

// This file checks that the clients' history is linearizable, in models with Model.History. The
// history is part of the explored state, so it is kept as a canonical text. It has only a few
// calls, so a search of all orders is fast enough.
//
// The explorer's state machine appends each command's name to a text, and returns the whole text. A
// read returns that text too, after a prefix.

// call is an operation in a clients' history. before lists the operations that were complete when
// it was called.
type call struct {
	name   string
	before []string
	answer string // "" while the call is pending
}

// Record adds events to a history, and checks that it is linearizable: some order of the calls
// explains the answers, and puts no call before one that was complete when it began.
func (p *protocol) Record(history string, events []space.Event) (string, error) {
	calls := parseCalls(history)
	for _, e := range events {
		at := slices.IndexFunc(calls, func(c call) bool { return c.name == e.Name })
		switch {
		case e.Answer == "" && at < 0: // an event without an answer is a call
			calls = append(calls, call{name: e.Name, before: completedCalls(calls)})
		case at < 0:
			return history, fmt.Errorf("linearizability: %s has an answer, but no call", e.Name)
		case e.Answer != "" && calls[at].answer == "":
			calls[at].answer = e.Answer
		case e.Answer != "" && calls[at].answer != e.Answer:
			return history, fmt.Errorf("linearizability: %s was answered %q, then %q", e.Name,
				calls[at].answer, e.Answer)
		}
	}
	slices.SortFunc(calls, func(a, b call) int { return strings.Compare(a.name, b.name) })
	text := formatCalls(calls)
	if !linearizable(calls, nil, "") {
		return text, fmt.Errorf("linearizability: no order explains the history\n%s", text)
	}
	return text, nil
}

func completedCalls(calls []call) (names []string) {
	for _, c := range calls {
		if c.answer != "" {
			names = append(names, c.name)
		}
	}
	return names
}

// linearizable reports whether order can be extended to a linearization of the calls. executed is
// the state machine's state after order.
func linearizable(calls []call, order []string, executed string) bool {
	isUnplaced := func(c call) bool { return c.answer != "" && !slices.Contains(order, c.name) }
	if !slices.ContainsFunc(calls, isUnplaced) {
		return true
	}
	for _, c := range calls {
		next, answer := executed+c.name+" ", executed+c.name+" "
		if strings.HasPrefix(c.name, readPrefix) {
			next, answer = executed, readAnswerPrefix+executed
		}
		tooEarly := slices.ContainsFunc(c.before, func(b string) bool { return !slices.Contains(order, b) })
		wrongAnswer := c.answer != "" && c.answer != answer
		if slices.Contains(order, c.name) || tooEarly || wrongAnswer {
			continue
		}
		if linearizable(calls, append(slices.Clone(order), c.name), next) {
			return true
		}
	}
	return false
}

// formatCalls returns the canonical text of a history, with a line for each call.
func formatCalls(calls []call) string {
	var lines []string
	for _, c := range calls {
		lines = append(lines, c.name+"|"+strings.Join(c.before, ",")+"|"+c.answer)
	}
	return strings.Join(lines, "\n")
}

// parseCalls reads the text of formatCalls.
func parseCalls(history string) (calls []call) {
	if history == "" {
		return nil
	}
	for line := range strings.SplitSeq(history, "\n") {
		part := strings.SplitN(line, "|", 3)
		c := call{name: part[0], answer: part[2]}
		if part[1] != "" {
			c.before = strings.Split(part[1], ",")
		}
		calls = append(calls, c)
	}
	return calls
}
