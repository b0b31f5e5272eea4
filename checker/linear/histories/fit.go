package histories

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/internal/rescue"
)

// A dump does not contain its model, and many harnesses keep the names of Porcupine's fields but
// give them other meanings. This file checks that the values of a dump fit the model that its
// fields suggest. One record rarely shows that, so the reader surveys them all.

// A dump holds what the reader has learned of a dump's conventions.
type dump struct {
	porcupine *porcupineModel   // nil unless the files are dumps
	numbering map[string]string // Options.Ops: the verb for each value of Op
	presumed  map[string]*usage // the other values of Op, except names

	// These describe the outputs of a register with cas. Lines are 0 if there is no such operation.
	hasOk, hasExists bool
	writeSaysOk      bool
	writeNotOk       int // the line of a write whose Ok is false
	readWithValue    int // the line of a read that has a Value
}

// A usage describes the operations that have one value of Op.
type usage struct {
	line      int // the line of the first such operation
	arguments int // the most arguments that any of them sets
}

// arguments has the number of arguments that each verb takes.
var arguments = map[string]int{"get": 0, "read": 0, "delete": 0, "put": 1, "write": 1, "append": 1,
	appendReturningOld: 1, "cas": 2}

func parseNumbering(asked string) map[string]string {
	numbering := map[string]string{}
	for part := range strings.FieldsFuncSeq(strings.ToLower(asked), isComma) {
		op, verb, _ := strings.Cut(strings.TrimSpace(part), "=")
		if _, known := arguments[verb]; !known || op == "" || numbering[op] != "" {
			rescue.Fail(fmt.Errorf("invalid --ops %.60q: must be a list such as 0=put,1=get, with the operations %s",
				asked, strings.Join(slices.Sorted(maps.Keys(arguments)), ", ")))
		}
		numbering[op] = verb
	}
	return numbering
}

// verbOf returns the operation that an input stands for.
func (t *timedReader) verbOf(input jsonObject) string {
	m, op := t.porcupine, strings.ToLower(input.path("Op").text)
	verb := cmp.Or(t.numbering[op], m.verbs[op], op)
	if !slices.Contains(m.supported, verb) {
		t.fail(input.line, "unknown Op %v: %s; pass --ops if it is one of %s, and otherwise %s", input.path("Op"),
			m.description, strings.Join(m.supported, ", "), writeOperations)
	}
	if verb == op || t.numbering[op] != "" {
		return verb
	}

	if t.presumed == nil {
		t.presumed = map[string]*usage{}
	}
	if t.presumed[op] == nil {
		t.presumed[op] = &usage{line: input.line}
	}
	if u := t.presumed[op]; !input.path("Arg2").isZero() {
		u.arguments = 2
	} else if !input.path("Arg1").isZero() || !input.path("Value").isZero() {
		u.arguments = max(u.arguments, 1)
	}
	return verb
}

// ignoreInDump is like ignore, for a value that suggests another numbering.
func (t *timedReader) ignoreInDump(line int, what string) {
	t.noteIgnored(what)
	t.preventVerdict(line, what, "--partial to ignore it; if Op has another meaning, pass --ops")
}

func (t *timedReader) surveyCASOutput(o *operation, output jsonObject) {
	t.hasOk, t.hasExists = t.hasOk || output.has("Ok"), t.hasExists || output.has("Exists")
	switch {
	case o.outcome != "ok":
	case o.reads() && output.path("Value").kind != nothing:
		t.readWithValue = cmp.Or(t.readWithValue, o.line)
	case o.verb == "cas" && !output.has("Ok") && !output.path("Value").isZero():
		t.fail(o.line, "the Output of the cas has a Value, but no Ok: add it, or "+writeOperations)
	case o.overwrites() && output.boolean("Ok"):
		t.writeSaysOk = true
	case o.overwrites():
		t.writeNotOk = cmp.Or(t.writeNotOk, o.line)
	}
}

// finishDump rejects a dump that does not fit its model, and otherwise states how it is read.
func (t *timedReader) finishDump(o Options) {
	t.checkNumbering()
	if t.readWithValue > 0 && !t.hasExists {
		t.fail(t.readWithValue, "the Output of the read has a Value, but no Exists: add it, or "+writeOperations)
	}
	if t.writeSaysOk && t.writeNotOk > 0 {
		t.ignore(t.writeNotOk, "a write that is not Ok, although others are")
	}
	for i := range t.operations {
		if w := &t.operations[i]; w.verb == "cas" && !t.hasOk {
			w.answer = value{} // Either all were refused, or the harness does not record it.
		}
	}

	// If the numbering is presumed, the report states it as an assumption.
	switch note := "a dump of porcupine.Operation"; {
	case o.Ops != "":
		t.notes = append(t.notes, note+": --ops "+o.Ops)
	case t.porcupine == porcupineVersionedStore:
		t.notes = append(t.notes, note+": values are [version value]")
	default:
		t.notes = append(t.notes, note)
	}
	if t.obstacle.problem != "" {
		t.obstacle.remedy += "; for another model, " + writeOperations
	}

	var meanings []string
	for _, op := range slices.Sorted(maps.Keys(t.presumed)) {
		meanings = append(meanings, op+" is "+t.porcupine.verbs[op])
	}
	if meanings != nil {
		t.assume("Op " + strings.Join(meanings, ", ") + " (--ops sets other meanings)")
	}
	if t.porcupine == porcupineVersionedStore {
		t.assume("a put requires its Version, and raises it by 1")
	}
}

// checkNumbering compares the arguments that each Op has with those that it should have. A put may
// always write the zero value, as MIT 6.5840 does before it appends, unless another Op has its
// value.
func (t *timedReader) checkNumbering() {
	hasSurplus := false
	for op, u := range t.presumed {
		hasSurplus = hasSurplus || u.arguments > arguments[t.porcupine.verbs[op]]
	}
	for _, op := range slices.Sorted(maps.Keys(t.presumed)) {
		switch u, verb := t.presumed[op], t.porcupine.verbs[op]; {
		case u.arguments < arguments[verb] && (hasSurplus || strings.HasPrefix(verb, "append")):
			example := op + "=delete"
			if hasSurplus {
				example = op + "=get"
			}
			t.fail(u.line, "Op %s never has the value that %s needs: say what it means, as in --ops %s, or %s",
				op, verb, example, writeOperations)
		case u.arguments == 2 && verb != "cas" && t.presumed["2"] == nil:
			t.ignoreInDump(u.line, "the Arg2 of "+verb)
		}
	}
}
