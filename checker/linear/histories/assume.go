package histories

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear"
	"multipaxos/internal/text/shell"
)

// This file chooses what a history leaves unsaid, above all the initial state. The report states an
// assumption if the verdict may depend on it.

// An interpretation is a model and an initial state with which a history can be checked.
type interpretation struct {
	model   model
	initial string

	// flags is empty for the interpretation that the options or the model's defaults prescribe. For
	// any other, it holds the flags that would select it: such an assumption never yields a pass.
	flags string
}

func (f *File) judgeInterpretations(options linear.Options) (*linear.Report, error) {
	if f.interpretations == nil {
		return linear.Check(f.History, options)
	}
	var best, prescribed *linear.Report
	var chosen interpretation
	limit := options.Limit
	for _, i := range f.interpretations {
		h := *f.History
		if h.Search == nil {
			h.Machine, h.Initial = i.model.machine, i.initial
		}
		if i.flags != "" && limit > 0 { // The assumptions share one limit.
			options.Limit = max(1, limit/time.Duration(len(f.interpretations)))
		}
		report, err := linear.Check(&h, options)
		if err != nil {
			return nil, err
		}
		report.Machine = i.model.name
		if i.flags == "" {
			prescribed = report
		}
		if best == nil || explainsMore(report, best) {
			best, chosen = report, i
			f.History.Machine, f.History.Initial = h.Machine, h.Initial
		}
		if best.Passed() || chosen.flags == "" && best.Verdict == linear.Unknown {
			break
		}
	}
	if best.Passed() && chosen.flags != "" {
		best.Verdict = linear.Unknown
		best.Reason = "the history is linearizable only under an assumption; if it holds, pass " + chosen.flags
		if prescribed != nil {
			best.Counterexample, best.Smallest = prescribed.Counterexample, prescribed.Smallest
		}
	}
	if f.History.Search == nil {
		f.stateInitial(best, chosen.initial)
	}
	return best, nil
}

// stateInitial adds the initial state to a report: as an assumption if the verdict may rest on it,
// and otherwise as a note.
func (f *File) stateInitial(report *linear.Report, initial string) {
	bad := report.Counterexample
	isStale := bad != nil && bad.Operation != nil && f.isStale != nil && f.isStale(bad.Operation)
	if f.assumesInitial && report.Verdict != linear.Unknown && !isStale {
		report.Assumptions = []string{"the initial state is " + cmp.Or(initial, "empty") + " (--initial sets another)"}
	} else {
		report.Notes = append(report.Notes, "initial state "+cmp.Or(initial, "(empty)")+" (--initial sets another)")
	}
}

// explainsMore prefers a pass, then no verdict, then the later violation.
func explainsMore(a, b *linear.Report) bool {
	if a.Verdict != b.Verdict {
		return a.Verdict == linear.Linearizable || a.Verdict == linear.Unknown && b.Verdict == linear.Violation
	}
	return a.Counterexample != nil && b.Counterexample != nil && a.Counterexample.Event > b.Counterexample.Event
}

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
				if read[w] = true; w == "0" {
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
		if read[w] && w != initial {
			all = append(all, interpretation{model: c.model, initial: w, flags: initialFlag(w)})
		}
	}
	return all
}

var zeroValues = []string{optext.Nil, "0", `""`, "[]", "false"}

// emptyValues has the value of an unwritten key, for the models in which that is not nil.
var emptyValues = map[string]string{"counter": "0", "set": "[]", "queue": "[]"}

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

// mayShowInitialState reports whether some response may depend on the initial state, because its
// operation began before its key was overwritten.
func (c conversion) mayShowInitialState(operations []operation) bool {
	overwritten := map[string]int{} // when the first overwrite of each key was acknowledged
	for i := range operations {
		o := &operations[i]
		if o.outcome == "fail" || o.outcome != "ok" && o.reads() {
			continue
		}
		isBlind := o.overwrites() && o.ifVersion == "" && o.returns != returnsOld
		for a := range c.accesses(o) {
			switch end, known := overwritten[a.key]; {
			case !isBlind && (!known || o.call < end):
				return true
			case isBlind && o.outcome == "ok" && (!known || o.end < end):
				overwritten[a.key] = o.end
			}
		}
	}
	return false
}

// isStale reports whether an invalid read is wrong from every initial state: a write had replaced
// its key's value before it began, and nothing can have brought back the value that it returns.
func (c conversion) isStale(operations []operation, invalid *linear.Operation) bool {
	read := find(operations, invalid)
	if !read.reads() || !slices.Contains(c.verbs, "write") {
		return false
	}
	seen := slices.Collect(c.accesses(read))[0]
	replaced, restored := -1, -1 // the latest call of such a write, and the latest end of such a source
	for i := range operations {
		o := &operations[i]
		if o.outcome == "fail" || o.call > read.end {
			continue
		}
		for a := range c.accesses(o) {
			maySupply := a.verb == "append" || o.ifVersion != "" || c.observed(a.value) == c.observed(seen.value)
			switch {
			case a.key != seen.key || a.verb == "read":
			case maySupply && o.outcome != "ok":
				return false
			case maySupply:
				restored = max(restored, o.end)
			case o.overwrites() && o.outcome == "ok" && o.end < read.call:
				replaced = max(replaced, o.call)
			}
		}
	}
	return replaced > restored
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

// An access is a value that an operation reads, writes or appends.
type access struct {
	verb  string // "read", "write" or "append"
	key   string // empty if the history has no keys
	value value
}

// accesses iterates over the accesses of an operation, including those of a failed one. It skips
// malformed parts, which the conversion reports.
func (c conversion) accesses(o *operation) iter.Seq[access] {
	verbs := func(verb string) string {
		switch verb {
		case "r", "read", "get", "dequeue":
			return "read"
		case "append":
			return verb
		}
		return "write"
	}
	return func(yield func(access) bool) {
		v := o.value
		if o.outcome == "ok" && (c.name == "transactions" || verbs(o.verb) == "read") {
			v = o.answer
		}
		if c.name == "transactions" {
			for _, s := range v.items {
				if isTriple(s) && !yield(access{verbs(s.items[0].text), s.items[1].key(), s.items[2]}) {
					return
				}
			}
			return
		}
		key := ""
		switch {
		case o.hasKey:
			key = o.key.key()
		case c.keyed && isPair(v):
			key, v = v.items[0].key(), v.items[1]
		case c.keyed && isTriple(v):
			key = v.items[0].key()
		}
		if o.returns == returnsOld && !yield(access{"read", key, o.answer}) {
			return
		}
		if n := len(v.items); o.verb == "cas" && n >= 2 {
			_ = yield(access{"read", key, v.items[n-2]}) && yield(access{"write", key, v.items[n-1]})
			return
		}
		yield(access{verbs(o.verb), key, v})
	}
}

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
