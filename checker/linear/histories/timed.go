package histories

import (
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
)

// This file reads operations that have a call time and a return time:
//
//	{"process": 0, "f": "write", "key": "x", "value": 1, "call": 10, "return": 25}
//	{"process": 1, "f": "read", "key": "x", "result": 1, "call": 20, "return": 30}
//
// Only the times order them, so they may be in any order and in any number of files. Dumps of
// porcupine.Operation have an input and an output in place of f, value and result: see
// porcupine.go.

var timedFields = []string{"process", "client", "f", "key", "value", "result", "call", "return", "type", "error",
	"node", "index", "debug"}

// A timedReader collects the operations of all files.
type timedReader struct {
	*pairing
	intervals []interval
	meanings  meanings
	dump
}

// readTimed reads operations with times. It returns the options that their format implies.
func readTimed(name string, readers []*reader, o Options) (*pairing, Options) {
	if o.Order == "file" {
		readers[0].fail(1, "--order file does not apply: operations with call times are ordered by their times")
	}
	t := timedReader{pairing: &pairing{resultsAreExplicit: true}, meanings: parseReturns(o.Returns)}
	t.numbering = parseNumbering(o.Ops)
	var ends []int
	t.reader = inSequence(name, readers, func(r *reader) {
		t.reader = r
		r.maps(t.read)
		ends = append(ends, len(t.operations))
	})
	t.doubtCopies(t.intervals, ends, o)
	if o.dump = t.porcupine; o.dump != nil {
		t.finishDump(o)
	}
	t.sortByTime(t.intervals, o)

	if len(readers) > 1 {
		t.notes = append(t.notes, "operations of "+optext.Count(len(readers), "file")+", ordered by their times")
	}
	return t.pairing, o
}

// normalizeFields respells the fields of a table that differ from known ones only in case,
// underscores and hyphens, as the conventions of programming languages do.
func normalizeFields(v value, known []string) {
	for i := 0; v.kind == table && i < len(v.items); i += 2 {
		field := &v.items[i].text
		if slices.Contains(known, *field) {
			continue
		}
		letters := strings.ReplaceAll(strings.ReplaceAll(*field, "_", ""), "-", "")
		if at := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, letters) }); at >= 0 {
			*field = known[at]
		}
	}
}

func (t *timedReader) read(v value) {
	if unclear, is := v.unclear(); is {
		t.fail(unclear.line, "ambiguous or invalid number %.60q", unclear.text)
	}
	normalizeFields(v, timedFields)
	if _, hasF := v.get("f"); hasF {
		t.readOperation(v)
		return
	}

	normalizeFields(v, porcupineFields)
	if _, hasInput := v.get("Input"); !hasInput && v.path("ClientId").kind == nothing {
		t.fail(v.line, "operation has no f; "+writeOperations)
	}
	if _, isEvent := v.get("Kind"); isEvent && v.path("Id").kind == number {
		t.fail(v.line, "this is a porcupine.Event: record porcupine.Operation, which has times")
	}
	t.readPorcupine(v)
}

func (t *timedReader) readOperation(v value) {
	process, named := v.get("process")
	if client, both := v.get("client"); named && both {
		t.fail(v.line, "the operation has both a process and a client")
	} else if both {
		process = client
	}
	if _, hasCall := v.get("call"); !hasCall {
		t.fail(v.line, "operation has no call time")
	}
	if isNemesis(process.text) {
		t.instant(v.path("call"), "call")
		t.addFault(record{line: v.line, process: ":nemesis", verb: v.path("f").text, value: v.path("value"),
			node: v.path("node").text, time: v.path("call")})
		return
	}
	t.clientRecords++
	t.checkFields(v, timedFields, func(field, member value) { t.unknownField(field, member, true) })

	o := operation{client: t.client(process), verb: verbNamed(v.path("f").text), value: v.path("value"),
		key: v.path("key"), answer: v.path("result"), node: v.path("node").text, line: v.line}
	o.hasKey = o.key.kind != nothing
	call, end := t.instant(v.path("call"), "call"), never
	if returned := v.path("return"); returned.kind != nothing {
		end = t.instant(returned, "return")
	}
	o.outcome = t.outcome(v, end != never)
	o.omitsValue, o.omitsResult = !v.has("value"), !v.has("result")

	isAcknowledgment := strings.EqualFold(o.answer.text, "ok") || o.answer.text == "true" && !o.isConditional()
	if !o.observes() && isAcknowledgment && t.meanings.of(o.verb) == "" {
		o.answer, o.saidOK = value{}, true
	}
	t.add(o, call, end, errorText(v.path("error")))
	if stated := v.path("type"); stated.isZero() && !v.path("error").isZero() {
		t.doubtError()
	}
}

// doubtError prevents a verdict if the latest operation, which has an error, is a read with a
// result. The error may then mean success in any words. Clients return zero beside a real error.
func (t *timedReader) doubtError() {
	o := &t.operations[len(t.operations)-1]
	result := o.answer
	if result.kind == nothing && !slices.ContainsFunc(o.value.items, value.isZero) { // [key nil] is a request.
		result = o.value
	}
	if o.observes() && o.outcome == "info" && o.failure == nil && !result.isZero() {
		t.ignore(o.line, "a read with both a result and an error")
	}
}

// noError matches what a harness records if it prints the status of a call that has succeeded.
var noError = regexp.MustCompile(`(?i)^(<nil>|nil|none|null|undefined|ok|success(ful)?|succeeded|no.?error|` +
	`(http )?20[0-4]( ok| created| no content)?)$`)

// outcome returns the type of an operation. An error leaves it unknown whether a write happened.
func (t *timedReader) outcome(v value, returned bool) string {
	stated, failure := v.path("type"), v.path("error")
	hasError := !failure.isZero()
	switch {
	case stated.text == "fail" || stated.text == "info":
		return stated.text
	case stated.text != "ok" && !stated.isZero():
		t.fail(v.line, "unknown type %v: must be ok, fail or info", stated)
	case !returned && (stated.text == "ok" || v.path("result").kind != nothing && !hasError):
		t.fail(v.line, "the operation has a response, but no return time")
	case stated.text == "ok" && hasError:
		t.ignore(v.line, "the error of an operation that is ok")
	case returned && hasError && noError.MatchString(failure.text):
		t.ignore(v.line, "an error that may mean success (%v)", failure)
		return "info"
	case hasError || !returned:
		return "info"
	}
	return "ok"
}

// client returns the number of a client. Operations need none.
func (t *timedReader) client(v value) uint64 {
	switch {
	case v.kind == nothing:
		return t.clients.number("0")
	case v.kind != text && v.kind != name && (v.kind != number || !isDigits(v.text)):
		t.fail(v.line, "the process of a client must be a name, or a number that is not negative, not %v", v)
	}
	return t.clients.number(v.text)
}

func (t *timedReader) add(o operation, call, end instant, failure string) {
	if o.outcome != "ok" {
		t.errors.setError(&o, failure, o.line)
	}
	if o.failure != nil && end.before(call) { // The time of the error was not recorded.
		end = never
	}
	if o.outcome != "ok" && o.failure == nil {
		end = call // Its client is free again; the time at which it gave up means nothing.
	}
	if end.before(call) {
		t.fail(o.line, "the operation returns at %v, before its call at %v", end, call)
	}
	t.reserve(o.line, 2, o.value.nested()+o.answer.nested()+o.key.nested(), 0)
	o.endLine = o.line
	t.operations, t.intervals = append(t.operations, o), append(t.intervals, interval{o.client, call, end})
}
