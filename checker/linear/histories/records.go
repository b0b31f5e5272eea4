package histories

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/internal/text/abbrev"
)

// A record is one line of a history in Jepsen's form: an invocation or its completion.
type record struct {
	value   value
	line    int
	kind    string // invoke, ok, fail or info
	process string
	verb    string
	key     value // key is set if the record has a separate key field.
	hasKey  bool
	node    string
	time    value
	failure string // the text of the error

	omitsValue bool
	isNamed    bool // process is the name of a client
}

func (c *record) ofClient() bool { return c.isNamed || !strings.HasPrefix(c.process, ":") }

func isNemesis(process string) bool { return strings.EqualFold(process, "nemesis") }

// operation is an invocation with its completion.
type operation struct {
	client  uint64
	seq     uint64 // its number among the client's operations in the history, or 0 if it is left out
	verb    string
	value   value // the invocation's value
	answer  value // the completion's value, if the outcome is ok
	key     value
	hasKey  bool
	outcome string // ok, fail or info
	call    int    // the index of the invocation among the events
	end     int    // the index of the completion, or -1
	line    int
	endLine int
	node    string

	suffix    string   // names the step of a drain that the operation stands for
	returns   string   // what the answer of a write means, or "" if it is only an acknowledgment
	ifVersion string   // the version that a put requires, or ""
	failure   *failure // set if its error is a result

	omitsValue, omitsResult bool // the field is absent, and not merely nil
	saidOK                  bool // the result was "ok", which answer does not keep
}

// A fault is what a process that is no client did, such as Jepsen's nemesis.
type fault struct {
	before int // the index of the next event
	at     instant
	line   int
	node   string
	text   string
}

// records reads the records of EDN or JSON.
func (r *reader) records(add func(record)) {
	isFirst := true
	r.maps(func(v value) {
		if !v.has("type") { // A struct without tags has capital letters.
			normalizeFields(v, recordFields)
		}
		if isFirst && !v.has("type") { // With a call, the record would not be read as an event.
			r.fail(v.line, "operation has neither call nor type; a valid line is %s", exampleOperation)
		}
		isFirst = false
		add(r.record(v))
	})
}

const exampleOperation = `{"f": "write", "key": "x", "value": 1, "call": 10, "return": 25}`

// maps reads maps, either one after the other or all in one list. It passes each on as soon as it
// is read, so that the syntax tree of the whole file is never in memory.
func (r *reader) maps(add func(value)) {
	const mixed = "operations must be either all in one list or all at the top level"
	var closing byte
	opened, first := 0, true // opened is the line of the enclosing list
	for r.more() {
		switch c := r.text[r.at]; {
		case opened > 0 && c == closing:
			if r.at++; r.more() {
				r.fail(r.line, mixed)
			}
			return
		case opened == 0 && (c == '[' || c == '(' && !r.json):
			if !first {
				r.fail(r.line, mixed)
			}
			opened, closing = r.line, map[byte]byte{'[': ']', '(': ')'}[c]
			r.at++
		default:
			r.count, first = 0, false
			r.markColumn()
			v := r.value()
			if v.kind != table {
				r.fail(v.line, "operation %v is not a map", v)
			}
			add(v)
		}
	}
	if opened > 0 {
		r.fail(opened, "unterminated list; the file may be truncated")
	}
}

// recordFields are the fields that the checker uses, and the annotations that do not change what an
// operation means.
var recordFields = []string{
	"type", "process", "f", "value", "key",
	"index", "time", "node", "error", "exception", // from Jepsen's interpreter and clients
	"op-index", "sub-index", // positions in other views of the history
	"final?", // marks the last reads of Maelstrom's workloads
	"debug",  // the raw responses in Jepsen's test of etcd
}

func (r *reader) record(v value) record {
	record := record{line: v.line, node: v.path("node").text, time: v.path("time")}
	for _, field := range []struct {
		name string
		to   *string
	}{{"type", &record.kind}, {"process", &record.process}, {"f", &record.verb}} {
		member, known := v.get(field.name)
		if (!known || member.kind == nothing) && field.name != "f" {
			r.fail(v.line, "operation has no %s", field.name)
		}
		*field.to = member.text
	}
	if _, isNumber := numeral(record.process); !isNumber {
		if record.isNamed = r.isNamedClient(&record); !record.isNamed {
			record.process = ":" + record.process
		}
	}
	record.value, _ = v.get("value")
	record.key, record.hasKey = v.get("key")
	if !record.ofClient() {
		return record
	}
	record.failure = errorText(v.path("error"))
	record.omitsValue = r.json && !v.has("value") // In EDN, an absent field is nil by definition.
	r.clientRecords++
	r.checkFields(v, recordFields, func(field, member value) {
		r.unknownField(field, member, record.kind != "info") // Nothing can make an outcome less certain than info.
	})
	if record.kind == "ok" && (!v.path("error").isZero() || !v.path("exception").isZero()) {
		r.ignore(v.line, "the error of an operation that is ok")
	}
	return record
}

// isNamedClient reports whether a process without a number is a client. Others, such as the
// nemesis, invoke no operation of any model.
func (r *reader) isNamedClient(c *record) bool {
	if _, isKnown := r.clients.numbers[c.process]; isKnown {
		return true
	}
	if c.kind != "invoke" || c.process == "" || isNemesis(c.process) || !isKnownVerb(c.verb) {
		return false
	}
	r.clients.number(c.process)
	return true
}

// A pairing finds the completion of each invocation.
type pairing struct {
	*reader
	operations []operation
	open       map[uint64]int // by client: its open operation
	events     int            // records of clients
	faults     []fault        // other records
	stranger   record         // the first record that is neither a client's nor a fault
	clock      clockCheck

	resultsAreExplicit bool // an answer that equals the invocation is a result nonetheless
}

// pair collects the operations of the records that read produces.
func (r *reader) pair(read func(add func(record))) *pairing {
	// Growing a slice this large would double the memory that it needs.
	expected := min(strings.Count(r.text, "invoke"), maxMemory/memoryPerEvent)
	p := &pairing{reader: r, operations: make([]operation, 0, expected), open: map[uint64]int{}}
	read(p.add)
	return p
}

func (p *pairing) add(c record) {
	if !c.ofClient() {
		if c.kind != "info" && c.process != ":nemesis" {
			p.ignore(c.line, "the operations of process %.60s, which is not a client", c.process)
			if p.stranger.line == 0 {
				p.stranger = c
			}
		}
		p.addFault(c)
		return
	}
	client := p.client(&c)
	c.verb = verbNamed(c.verb)
	if v, is := c.value.unclear(); is {
		p.fail(v.line, "ambiguous or invalid number %.60q", v.text)
	}
	p.reserve(c.line, 1, c.value.nested()+c.key.nested(), 0)
	p.clock.addRecord(client, c)
	event := p.events
	p.events++
	last, isOpen := p.open[client]
	if c.verb == "" { // Elle omits f, because the steps describe the transaction.
		if isOpen {
			c.verb = p.operations[last].verb
		} else if c.verb = "txn"; !isTransaction(c.value) {
			p.fail(c.line, "operation has no f")
		}
	}
	switch {
	case c.kind == "invoke" && isOpen:
		p.fail(c.line, "process %s invokes %s, but its %s of %s is still open", c.process, c.verb,
			p.operations[last].verb, p.lineName(p.operations[last].line))
	case c.kind == "invoke":
		p.open[client] = len(p.operations)
		p.operations = append(p.operations, operation{client: client, verb: c.verb, value: c.value, key: c.key,
			hasKey: c.hasKey, outcome: "info", call: event, end: -1, line: c.line, node: c.node,
			omitsValue: c.omitsValue})
		return
	case c.kind != "ok" && c.kind != "fail" && c.kind != "info":
		p.fail(c.line, "unknown type %q: must be invoke, ok, fail or info", c.kind)
	case !isOpen:
		p.fail(c.line, "%s of process %s, which has no open invocation", c.kind, c.process)
	}
	o := &p.operations[last]
	if o.verb != c.verb {
		p.fail(c.line, "process %s completes %s, but it invoked %s at %s", c.process, c.verb, o.verb,
			p.lineName(o.line))
	}
	if c.kind == "ok" && c.key.kind != nothing && c.key.key() != o.key.key() {
		p.ignore(c.line, "a key that only the response names")
	}
	writesValue := slices.Contains([]string{"write", "put", "append"}, o.verb)
	if c.kind == "info" && writesValue && o.value.kind == nothing && c.value.kind != nothing && c.value.kind != name {
		p.ignore(c.line, "a written value that only the completion names")
	}
	o.outcome, o.answer, o.end, o.endLine = c.kind, c.value, event, c.line
	o.node, o.omitsResult = cmp.Or(c.node, o.node), c.omitsValue
	if c.kind != "ok" {
		if c.failure == "" && c.value.kind == name && c.value.text != o.value.text { // as in :value :timed-out
			c.failure = c.value.text
		}
		p.errors.setError(o, c.failure, c.line)
	}
	delete(p.open, client)
}

func (p *pairing) client(c *record) uint64 {
	if c.isNamed {
		return p.clients.number(c.process)
	}
	number, err := strconv.ParseUint(c.process, 10, 64)
	if err != nil {
		p.fail(c.line, "invalid process number %s", c.process)
	}
	return p.clients.number(strconv.FormatUint(number, 10))
}

// maxFaultText is the number of characters of a fault's value that the page shows.
const maxFaultText = 300

func (p *pairing) addFault(c record) {
	p.reserve(c.line, 1, 0, 0)
	description := cmp.Or(c.verb, c.process[1:])
	if c.value.kind != nothing {
		description += " " + abbrev.Truncate(cmp.Or(c.value.text, c.value.word()), maxFaultText)
	}
	at, _ := parseInstant(c.time)
	p.faults = append(p.faults, fault{before: p.events, at: at, line: c.line, node: c.node, text: description})
}
