package histories

import "strconv"

// This file reads the JSON encoding of porcupine.Operation. Its Input and Output are types of the
// user's, so only their fields tell the model. The reader knows those of Porcupine's own tests and
// of the labs of MIT 6.5840, which most harnesses copy. Any other field that is set prevents a
// verdict, and so do values that the model would not have: see finishDump.

var porcupineFields = []string{"ClientId", "Input", "Call", "Output", "Return", "Metadata"}

// A porcupineModel describes the types of one model.
type porcupineModel struct {
	description   string
	supported     []string // the verbs that Op or Options.Ops may name
	initial       string
	input, output []string          // their fields
	verbs         map[string]string // the verb for each value of Op
	read          func(t *timedReader, o *operation, input, output jsonObject)
}

const appendReturningOld = "append-old"

// writeOperations is the remedy for a dump of an unknown model.
const writeOperations = "write f, value and result with the loop in docs/reference/history-formats.md#other-types"

var (
	porcupineRegister = &porcupineModel{
		description: "Op false is put, true is get",
		supported:   []string{"get", "read", "put", "write"},
		initial:     "0",
		input:       []string{"Op", "Value"},
		output:      []string{"Value", "Unknown"},
		verbs:       map[string]string{"false": "put", "true": "get"},
		read:        (*timedReader).readRegister,
	}
	porcupineCASRegister = &porcupineModel{
		description: "Op 0 is read, 1 is write, 2 is cas",
		supported:   []string{"get", "read", "put", "write", "cas"},
		initial:     "nil",
		input:       []string{"Op", "Arg1", "Arg2"},
		output:      []string{"Ok", "Exists", "Value", "Unknown"},
		verbs:       map[string]string{"0": "read", "1": "write", "2": "cas"},
		read:        (*timedReader).readCASRegister,
	}
	porcupineStore = &porcupineModel{
		description: "Op 0 is get, 1 is put, 2 is append, 3 is an append that returns the old value",
		supported:   []string{"get", "read", "put", "write", "append", appendReturningOld, "delete"},
		initial:     `""`,
		input:       []string{"Op", "Key", "Value"},
		output:      []string{"Value", "Err", "Unknown"},
		verbs:       map[string]string{"0": "get", "1": "put", "2": "append", "3": appendReturningOld},
		read:        (*timedReader).readStore,
	}
	porcupineVersionedStore = &porcupineModel{
		description: "Op 0 is get, 1 is a put if the version matches",
		supported:   []string{"get", "put"},
		initial:     `[0 ""]`,
		input:       []string{"Op", "Key", "Value", "Version"},
		output:      []string{"Value", "Version", "Err", "Unknown"},
		verbs:       map[string]string{"0": "get", "1": "put"},
		read:        (*timedReader).readVersionedStore,
	}
)

// porcupineModelOf recognizes a model by the fields of an input.
func (t *timedReader) porcupineModelOf(input value) *porcupineModel {
	normalizeFields(input, []string{"Op", "Key", "Value", "Version", "Arg1", "Arg2"})
	switch {
	case input.kind == table && len(input.items) == 0:
		t.fail(input.line, "Input is empty: encoding/json writes only the exported fields of a struct; "+
			"export them, or "+writeOperations)
	case !input.has("Op"):
	case input.has("Key") && input.has("Version"):
		return porcupineVersionedStore
	case input.has("Key"):
		return porcupineStore
	case input.has("Arg1"):
		return porcupineCASRegister
	case input.path("Op").kind != number || len(t.numbering) > 0:
		return porcupineRegister
	}
	t.fail(input.line, "Input is not of a known model: it needs Op and Key, Op and Arg1, or an Op that is "+
		"a boolean or a name; otherwise "+writeOperations)
	return nil
}

func (t *timedReader) readPorcupine(v value) {
	record := t.reader.open(v, "operation", porcupineFields...)
	record.require("Call", "Return")
	call, end := t.instant(v.path("Call"), "Call"), t.instant(v.path("Return"), "Return")
	record.require("Input")
	m := t.porcupineModelOf(v.path("Input"))
	if t.porcupine != nil && t.porcupine != m {
		t.fail(v.line, "Input has other fields than those of earlier operations: write all fields, even if "+
			"they are zero, or "+writeOperations)
	}
	t.porcupine = m

	o := operation{client: t.client(v.path("ClientId")), outcome: "ok", line: v.line}
	input := record.object("Input", m.input...)
	o.verb = t.verbOf(input)
	o.key, o.hasKey = input.get("Key")
	o.node = v.path("Metadata", "node").text

	result := v.path("Output")
	if result.kind != table && result.kind != nothing { // A bare value stands for the field Value.
		result = value{kind: table, items: []value{{kind: text, text: "Value"}, result}, line: result.line}
	}
	normalizeFields(result, m.output)
	output := t.reader.open(result, "Output", m.output...)
	switch {
	case output.boolean("Unknown") || end == never:
		o.outcome = "info"
	case result.kind == nothing && (o.reads() || o.verb == "cas" || m == porcupineVersionedStore):
		t.fail(v.line, `the %s has no Output: if it timed out, give it the Output {"Unknown": true}`, o.verb)
	case result.kind == table && len(result.items) == 0 && o.reads():
		t.fail(v.line, "Output is empty: encoding/json writes only the exported fields of a struct")
	}
	m.read(t, &o, input, output)
	failure := ""
	if err := output.path("Err"); err.text != "OK" && end != never && !output.boolean("Unknown") {
		failure = errorText(err)
	}
	t.add(o, call, end, failure)
	if failure != "" {
		t.doubtError()
	}
}

// setValues sets the argument and the response of a read or a write. Zero values in unused fields
// are left to dropUnusedFields. Any other value suggests that the operations are numbered
// differently.
func (t *timedReader) setValues(o *operation, argument, result value) {
	o.value, o.answer = argument, result
	switch {
	case o.reads() && !argument.isZero():
		t.ignoreInDump(o.line, "the argument of "+o.verb)
		o.value = value{}
	case o.reads() || o.returns != "" || t.meanings.of(o.verb) != "" || result.isZero():
	default:
		if o.outcome == "ok" && result.word() != argument.word() {
			t.ignoreInDump(o.line, "the Output of "+o.verb+", unless --returns says what it is")
		}
		o.answer = value{}
	}
}

func (t *timedReader) readRegister(o *operation, input, output jsonObject) {
	o.omitsValue, o.omitsResult = !input.has("Value"), !output.has("Value")
	t.setValues(o, input.path("Value"), output.path("Value"))
}

func (t *timedReader) readCASRegister(o *operation, input, output jsonObject) {
	first := input.path("Arg1")
	orZero := func(v jsonObject, field string) value { // Arg1 is never absent, and shows the type.
		if v.has(field) {
			return v.path(field)
		}
		return zeroOf(first.kind)
	}
	t.surveyCASOutput(o, output)

	switch {
	case o.verb == "cas":
		o.value = listOf(first, orZero(input, "Arg2"))
		o.answer = booleanValue(output.boolean("Ok"))
	case o.reads() && !output.boolean("Exists"):
		t.setValues(o, first, value{})
	default:
		t.setValues(o, first, orZero(output, "Value"))
	}
}

func (t *timedReader) readStore(o *operation, input, output jsonObject) {
	// Other errors leave the outcome unknown, unless Options.Errors gives them a meaning.
	if err := output.string("Err"); err != "" && err != "OK" && (err != "ErrNoKey" || !o.reads()) {
		o.outcome = "info"
	}
	if o.verb == appendReturningOld {
		if o.verb = "append"; o.outcome == "ok" {
			o.returns = returnsOld
		}
	}
	argument := stringValue(input.string("Value"))
	if o.verb == "delete" { // In this model, a missing key reads as "".
		o.verb, argument = "put", stringValue("")
	}
	t.setValues(o, argument, stringValue(output.string("Value")))
}

// readVersionedStore reads an operation of a store whose keys count their writes. A missing key has
// version 0.
func (t *timedReader) readVersionedStore(o *operation, input, output jsonObject) {
	if o.reads() && output.string("Value") != "" && !output.has("Version") {
		t.fail(o.line, "the Output of the get has no Version: add it, or "+writeOperations)
	}
	state := func(version int64, s string) value {
		return value{kind: list, items: []value{{kind: number, text: strconv.FormatInt(version, 10)}, stringValue(s)}}
	}
	if o.verb == "put" {
		o.value, o.ifVersion = stringValue(input.string("Value")), strconv.FormatInt(input.integer("Version"), 10)
	}

	switch err := output.string("Err"); {
	case o.outcome != "ok":
	case o.reads() && (err == "OK" || err == "" || err == "ErrNoKey"):
		t.setValues(o, input.path("Value"), state(output.integer("Version"), output.string("Value")))
	case o.reads():
		o.outcome = "info"
	case err == "OK" || err == "" || err == "ErrVersion":
		o.returns, o.answer = returnsSuccess, booleanValue(err != "ErrVersion")
	case err == "ErrNoKey" && o.ifVersion == "0":
		t.ignore(o.line, "ErrNoKey for a put that creates its key")
		o.outcome = "info"
	case err == "ErrNoKey":
		o.returns, o.answer = returnsOld, state(0, "")
	case err == "ErrMaybe": // A repeated request was refused, so the first one is no longer under way.
		o.returns, o.answer = returnsNothing, value{kind: name, text: unknownOutcome}
	default:
		o.outcome = "info"
	}
}
