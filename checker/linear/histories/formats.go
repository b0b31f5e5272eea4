package histories

import (
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/checker/internal/rescue"
)

// Jepsen writes a history in several formats, and once more for each key. This file shows that such
// a text has only events of the history that is checked, so that the text needs no check of its own.

// A clientEvent is what all formats say about an invocation or a completion.
type clientEvent struct{ process, kind, verb, value string }

func eventOf(c record, v value) clientEvent {
	if c.kind != "invoke" && c.kind != "ok" {
		v = value{} // In a line, an error follows the value.
	}
	return clientEvent{c.process, c.kind, c.verb, v.word()}
}

// matchCopies is an [inputs.Matcher]. A history that cannot be read has no copies.
func matchCopies(history string) func(text []byte) bool {
	positions, count := map[clientEvent][]int{}, 0
	err := eachClientEvent(func() string { return readSource(history).content }, func(c record) {
		count++
		values := []value{c.value}
		if isPair(c.value) { // The history of one key has the values without their key.
			values = append(values, c.value.items[1])
		}
		for _, v := range values {
			e := eventOf(c, v)
			positions[e] = append(positions[e], count)
		}
	})
	return func(text []byte) bool { return err == nil && repeatsEvents(string(text), positions) }
}

// repeatsEvents reports whether a text has events, and all of them occur in the same order in a
// history, whose positions are given. A log may end within a line, and has only each process's own
// events in order.
func repeatsEvents(text string, positions map[clientEvent][]int) bool {
	isLog := historyformat.Detect(text) == historyformat.Log
	if isLog {
		text = text[:strings.LastIndexByte(text, '\n')+1]
	}
	last, allOccur := map[string]int{}, true // by process in a log, and otherwise under ""
	err := eachClientEvent(func() string { return text }, func(c record) {
		sequence := ""
		if isLog {
			sequence = c.process
		}
		candidates := positions[eventOf(c, c.value)]
		if i, _ := slices.BinarySearch(candidates, last[sequence]+1); i < len(candidates) {
			last[sequence] = candidates[i]
		} else {
			allOccur = false
		}
	})
	return err == nil && allOccur && len(last) > 0
}

// eachClientEvent parses the text that read returns. read may fail as package rescue does.
func eachClientEvent(read func() string, add func(record)) (err error) {
	defer rescue.Caught(&err)
	r := newReader("", read(), newIntake(Options{}))
	records := r.records
	if r.isText() {
		records = r.lines
	}
	records(func(c record) {
		if c.ofClient() {
			add(c)
		}
	})
	return nil
}
