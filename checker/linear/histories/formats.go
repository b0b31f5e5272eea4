package histories

import (
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/checker/internal/rescue"
)

// Jepsen writes a history in several formats, and once more for each key. This file shows that such
// a text is the beginning of the history that is checked, so that it needs no check of its own.
// No event may be missing in between: a long history contains almost any short one in that way.

// A clientEvent is what all formats say about an invocation or a completion.
type clientEvent struct{ process, kind, verb, value string }

func eventOf(c record, v value) clientEvent {
	if c.kind != "invoke" && c.kind != "ok" {
		v = value{} // In a line, an error follows the value.
	}
	return clientEvent{c.process, c.kind, c.verb, v.word()}
}

// An original is a history, with the projections that Jepsen writes of it.
type original struct {
	all       []clientEvent
	byProcess map[string][]clientEvent

	// The history of one key has that key's events without the key, and the events that have no key.
	// These fields have indices of inKey.
	byKey   map[string][]int
	keyless []int
	inKey   []clientEvent
}

// matchCopies is an [inputs.Matcher]. A history that cannot be read has no copies.
func matchCopies(history string) func(text []byte) bool {
	o := original{byProcess: map[string][]clientEvent{}, byKey: map[string][]int{}}
	invoked := map[string]value{} // by process; an error may replace the value of a completion
	err := eachClientEvent(func() string { return readSource(history).content }, func(c record) {
		e, i := eventOf(c, c.value), len(o.all)
		o.all, o.byProcess[c.process] = append(o.all, e), append(o.byProcess[c.process], e)
		if c.kind == "invoke" || c.kind == "ok" {
			invoked[c.process] = c.value
		}
		if v := invoked[c.process]; isPair(v) {
			key := v.items[0].word()
			o.byKey[key], e = append(o.byKey[key], i), eventOf(c, v.items[1])
		} else {
			o.keyless = append(o.keyless, i)
		}
		o.inKey = append(o.inKey, e)
	})
	return func(text []byte) bool { return err == nil && o.beginsWith(string(text)) }
}

// beginsWith reports whether a text has events, and they are the first ones of the history or of
// one key. A log may end within a line, and has only each process's own events in order.
func (o *original) beginsWith(text string) bool {
	isLog := historyformat.Detect(text) == historyformat.Log
	if isLog {
		text = text[:strings.LastIndexByte(text, '\n')+1]
	}
	var events []clientEvent
	err := eachClientEvent(func() string { return text }, func(c record) { events = append(events, eventOf(c, c.value)) })
	switch {
	case err != nil || len(events) == 0:
		return false
	case isLog:
		return o.processesBeginWith(events)
	}
	for _, indices := range o.byKey {
		if o.keyBeginsWith(indices, events) {
			return true
		}
	}
	return slices.Equal(events, o.all[:min(len(events), len(o.all))])
}

func (o *original) processesBeginWith(events []clientEvent) bool {
	next := map[string]int{}
	for _, e := range events {
		if own := o.byProcess[e.process][next[e.process]:]; len(own) == 0 || own[0] != e {
			return false
		}
		next[e.process]++
	}
	return true
}

func (o *original) keyBeginsWith(keyed []int, events []clientEvent) bool {
	keyless := o.keyless
	for _, e := range events {
		next := &keyed
		if len(keyed) == 0 || len(keyless) > 0 && keyless[0] < keyed[0] {
			next = &keyless
		}
		if len(*next) == 0 || o.inKey[(*next)[0]] != e {
			return false
		}
		*next = (*next)[1:]
	}
	return true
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
