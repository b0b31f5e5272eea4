package histories

import (
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/internal/text/shell"
)

// This file guesses what a history leaves unsaid: its model and initial state, and how it spells a
// missing key. assume.go checks the history under each guess of the model and the initial state.

// interpretations returns the prescribed interpretation, if there is one, and then the plausible
// assumptions. They are tried only to tell the user that the verdict depends on them.
func (c conversion) interpretations(operations []operation, o Options) []interpretation {
	var all []interpretation
	switch {
	case o.Initial != "":
		all = []interpretation{{model: c.model, initial: c.parseInitial(o.Initial)}}
	case o.dump != nil:
		all = c.dumpInterpretations(operations, o.dump)
	case c.isBank():
		all = c.bankInterpretations(operations)
	case c.name == "mutex":
		all = []interpretation{{model: c.model, initial: "free"}}
	case c.machine == "unordered-queue":
		all = []interpretation{{model: c.model, initial: optext.Nil}}
	case c.isQueue():
		all = []interpretation{{model: c.model, initial: "[]"}}
	default:
		all = c.valueInterpretations(operations)
	}
	showsDebt := func(o operation) bool { return o.outcome == "ok" && slices.ContainsFunc(o.answer.items, isDebt) }
	if c.name == "bank" && o.Model == "" && slices.ContainsFunc(operations, showsDebt) {
		c.model = modelNamed("bank-with-debts")
		for _, i := range c.interpretations(operations, o) {
			i.flags = strings.TrimSpace("--model bank-with-debts " + i.flags)
			all = append(all, i)
		}
	}
	return all
}

// valueInterpretations returns the model's default for unwritten keys, and the other zero values
// that the history reads.
func (c conversion) valueInterpretations(operations []operation) []interpretation {
	read := map[string]bool{}
	zeroRead, zeroWritten := map[string]int{}, map[string]int{} // by key: the first such record
	earliest := func(m map[string]int, key string, record int) {
		if first, ok := m[key]; !ok || record < first {
			m[key] = record
		}
	}
	for i := range operations {
		o := &operations[i]
		for a := range c.accesses(o) {
			switch w := c.observed(a.value); {
			case a.verb != "read" && w == "0":
				earliest(zeroWritten, a.key, o.call)
			case a.verb == "read" && o.outcome == "ok" && slices.Contains(zeroValues, w):
				read[w] = true
				if w == "0" {
					earliest(zeroRead, a.key, o.end)
				}
			}
		}
	}
	maps.DeleteFunc(zeroRead, func(key string, record int) bool {
		written, ok := zeroWritten[key]
		return ok && written < record
	})
	initial, others := optext.Nil, zeroValues
	switch {
	case c.name == "counter":
		initial, others = "0", []string{optext.Nil}
	case c.name == "set":
		initial, others = "[]", []string{optext.Nil}
	case c.name == "transactions" && len(zeroRead) > 0 && !read[optext.Nil]:
		// No key ever reads as nil, and one reads as 0 before anything tries to write that to it.
		initial = "0"
	}
	all := []interpretation{{model: c.model, initial: initial}}
	for _, w := range others {
		if !read[w] || w == initial {
			continue
		}
		flags := initialFlag(w)
		if w == "{}" && (c.keyed || c.name == "transactions") { // There, a map in --initial lists the keys.
			flags = initialFlag("{KEY {}}") + " with every key"
		}
		all = append(all, interpretation{model: c.model, initial: w, flags: flags})
	}
	return all
}

// zeroValues are what a program may read from a key that was never written.
var zeroValues = []string{optext.Nil, "0", `""`, "[]", "{}", "false"}

// dumpInterpretations returns the initial state of a dump's model. A register of other values than
// integers is not that model, so it may begin with any value that is read before it is written.
func (c conversion) dumpInterpretations(operations []operation, m *porcupineModel) []interpretation {
	all := []interpretation{{model: c.model, initial: c.parseInitial(m.initial)}}
	if m != porcupineRegister {
		return all
	}
	var first *operation // the first read to return
	fits := true
	for i := range operations {
		o := &operations[i]
		if !o.reads() {
			fits = fits && o.value.kind == number
		} else if o.outcome == "ok" {
			fits = fits && o.answer.kind == number
			if first == nil || o.end < first.end {
				first = o
			}
		}
	}
	if fits || first == nil {
		return all
	}

	written := map[string]bool{}
	for _, o := range operations {
		if !o.reads() {
			written[o.value.word()] = true
		}
	}
	for i := range operations {
		o := &operations[i]
		isCandidate := o == first || o.reads() && o.outcome == "ok" && (o.answer.isZero() || !written[o.answer.word()])
		w := c.observed(o.answer)
		isNew := !slices.ContainsFunc(all, func(i interpretation) bool { return i.initial == w })
		if isCandidate && isNew && len(all) <= len(zeroValues) {
			all = append(all, interpretation{model: c.model, initial: w, flags: initialFlag(w)})
		}
	}
	return all
}

func initialFlag(value string) string { return "--initial " + shell.Quote(value) }

// chooseSpellings decides what append means, and whether an empty string or list stands for a
// missing key. That is so only if no operation tries to write one, so it cannot hide an anomaly.
func (c *conversion) chooseSpellings(operations []operation, initial string) {
	if c.name != "kv" && c.name != "transactions" {
		return
	}
	appends, onlyStrings, written := false, true, map[string]bool{}
	for i := range operations {
		for a := range c.accesses(&operations[i]) {
			appends = appends || a.verb == "append"
			onlyStrings = onlyStrings && (a.value.kind == text || a.value.kind == name || a.value.kind == nothing)
			if a.verb != "read" && a.value.text == "" && len(a.value.items) == 0 {
				written[a.value.word()] = true
			}
		}
	}
	c.concatenates = c.name == "kv" && onlyStrings && !strings.Contains(initial, "[")
	switch {
	case initial != "" || c.zeroIsNil:
	case c.concatenates && !written[`""`]:
		c.absent = `""`
	case appends && !c.concatenates && !written["[]"]:
		c.absent = "[]"
	}
}
