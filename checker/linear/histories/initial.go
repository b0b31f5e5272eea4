package histories

import (
	"cmp"
	"strconv"
	"strings"

	"multipaxos/checker/internal/optext"
)

// This file converts the value of the flag --initial into a snapshot of the model's machine.

// emptyValues has the value of an unwritten key, for the models in which that is not nil.
var emptyValues = map[string]string{"counter": "0", "set": "[]", "queue": "[]"}

// readInitial reads the value of --initial. The reader is for messages about it.
func readInitial(asked string) (*reader, value) {
	r := &reader{file: "--initial", text: asked, line: 1, json: strings.HasPrefix(strings.TrimSpace(asked), `{"`) &&
		strings.Contains(asked, ":")}
	v := r.value()
	if r.more() {
		r.fail(1, "%.60q contains more than one value", asked)
	}
	return r, v
}

// parseInitial converts the value of --initial: one value, or a map of keys and values.
func (c conversion) parseInitial(asked string) string {
	r, v := readInitial(asked)
	switch {
	case c.isBank():
		c.reader = r
		return c.balances(v)
	case c.machine == "set" && v.word() == "{}": // as mathematics writes the empty set
		return emptyValues["set"]
	case (c.name == "set" || c.machine == "bag") && v.kind == list:
		v.kind = set
		return v.word()
	case c.machine == "unordered-queue" && (v.kind == list || v.kind == set):
		return elementCounts(v.items)
	case v.kind != table || c.machine != "store" && c.machine != "transactions":
		return c.written(v)
	}
	words := []string{cmp.Or(emptyValues[c.name], optext.Nil)}
	for i := 0; i < len(v.items); i += 2 {
		words = append(words, optext.List(v.items[i].key(), c.written(v.items[i+1])))
	}
	return strings.Join(words, " ")
}

// elementCounts returns the snapshot of the machine "unordered-queue" that holds the given
// elements.
func elementCounts(elements []value) string {
	counts, words := map[string]int{}, []string{optext.Nil}
	for _, e := range elements {
		counts[e.word()]++ // Of several entries for one element, the last counts.
		words = append(words, optext.List(e.word(), strconv.Itoa(counts[e.word()])))
	}
	return strings.Join(words, " ")
}
