package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// This file writes the code that copies, compares and prints the state of the roles. None of it
// decides what a field becomes in a step.

// roleWriters has the writer of each generated file.
var roleWriters = map[string]func(*printer, []role){
	"impl/trace/roles_gen.go":                  writeRoleCodec,
	"impl/trace/roles_gen_test.go":             writeRoleJSON,
	"checker/model/roles_gen.go":               writeRoleModel,
	"checker/internal/projection/roles_gen.go": writeRoleProjection,
	"checker/refine/roles_gen.go":              writeRoleComparisons,
	"checker/explore/roles_gen.go":             writeRoleKeys,
	"checker/tracetlc/roles_gen.go":            writeRoleTLCPrinter,
	"checker/internal/evaluator/roles_gen.go":  writeRoleStream,
}

// in expands code for the field in the roles a and b, with its name in the specification.
func (f roleField) in(code, a, b string) string {
	return expand(code, a+"."+f.name, b+"."+f.name, f.tlaName())
}

// literal returns the elements of a struct literal that converts each field of the role r.
func literal(fields []roleField, convert func(roleField) string) string {
	return strings.Join(each(fields, func(f roleField) string {
		return f.name + ": " + f.in(convert(f), "r", "") + ",\n"
	}), "")
}

// traceLine writes code for the field of prev and next, in the versions of the format that have it.
func (p *printer) traceLine(f roleField, code string) {
	if f.since > 0 {
		code = fmt.Sprintf("if !c.header.Before(%d) { %s }", f.since, code)
	}
	isRequired := "isNew"
	if f.isOptional {
		isRequired = "false"
	}
	p.line("%s", expand(strings.ReplaceAll(code, "NEW", isRequired), "next."+f.name, "prev."+f.name, f.key()))
}

func writeRoleCodec(p *printer, roles []role) {
	p.header("trace", "cmp", "", "multipaxos/impl/paxos")
	for _, r := range roles {
		if r.name == commander {
			writeCommanderCodec(p, r)
			continue
		}
		p.line("\nfunc (c *codec) %s(prev, next *paxos.%s, isNew bool) {", r.tlaName(), r.name)
		for _, f := range r.fields {
			p.traceLine(f, cmp.Or(f.delta, `changed(c, "@", NEW, &#, &$, `+f.value+")"))
		}
		p.line("}\n\nfunc add%s(l *fields, r *paxos.%[1]s) {", r.name)
		for _, f := range r.fields {
			code := `l.add("@", $)`
			if f.isOptional {
				code = `addUnlessZero(l, "@", $)`
			}
			p.line("%s", expand(cmp.Or(f.list, code), "r."+f.name, "", r.tlaName()+"."+f.key()))
		}
		p.line("}")
	}
}

func writeCommanderCodec(p *printer, r role) {
	p.line("\n// commanderState is the state of a Commander, for comparisons.\ntype commanderState struct {")
	for _, f := range r.fields {
		goType := f.goType
		if lowerFirst(goType) != goType {
			goType = "paxos." + goType
		}
		p.line("%s %s", f.name, goType)
	}
	copies := literal(r.fields, func(roleField) string { return "$" })
	p.line("}\n\nfunc commanderStateOf(r *paxos.Commander) commanderState {\nreturn commanderState{\n%s}\n}", copies)
	p.line("\nfunc (r commanderState) role() *paxos.Commander {\nreturn &paxos.Commander{\n%s}\n}", copies)
	p.line("\nfunc (c *codec) commander(next *commanderState) {\nc.open()")
	for _, f := range r.fields {
		if f.isOptional {
			p.traceLine(f, `optional(c, "@", &$, `+f.value+")")
		} else {
			p.traceLine(f, f.codec)
		}
	}
	p.line("c.close()\n}")
}

// writeRoleJSON writes the types from which the tests of package trace derive its README.
func writeRoleJSON(p *printer, roles []role) {
	p.header("trace", "multipaxos/impl/paxos")
	for _, r := range roles {
		suffix, pointer := "Delta", "*"
		if r.name == commander {
			suffix, pointer = "JSON", ""
		}
		p.line("\ntype %s%s struct {", r.tlaName(), suffix)
		for _, f := range r.fields {
			option := ",omitempty"
			if r.name == commander {
				option = map[bool]string{true: ",omitzero"}[f.isOptional]
			}
			p.line("%s %s%s `json:%q`", f.name, pointer, f.jsonType, f.key()+option)
		}
		p.line("}")
	}
}

func writeRoleModel(p *printer, roles []role) {
	p.header("model", "fmt", "slices")
	for _, r := range roles {
		writeModelRole(p, r)
	}
	for _, r := range roles {
		fields := r.modelFields()
		p.line("\nfunc (r %s) encode(b []byte) []byte {", r.name)
		if r.name != commander {
			p.line("b = appendBool(b, r.Running)")
		}
		for _, f := range fields {
			p.line("b = %s", f.in(cmp.Or(f.encode, "appendNumber(b, $)"), "r", ""))
		}
		p.line("return b\n}")

		p.line("\nfunc (p printer) %sFields(r %s) []field {\nreturn []field{", r.tlaName(), r.name)
		for _, f := range r.fields {
			p.line("%s", f.in(`{"@", `+f.text+"},", "r", ""))
		}
		if r.name == "Replica" {
			p.line(`{"machine", formatList(r.Machine, p.command)},`)
			p.line(`{"checkpoint", fmt.Sprint(r.Checkpoint)},`)
		}
		p.line("}\n}")

		writeRoleMapping(p, fmt.Sprintf("func (to Renaming) %s(r %s) %[2]s", r.tlaName(), r.name), fields,
			func(f roleField) string { return f.rename })
		if r.name != commander {
			writeRoleMapping(p, fmt.Sprintf("func (r %s) clipped() %[1]s", r.name), fields,
				func(f roleField) string { return f.clip })
		}
	}
}

func writeModelRole(p *printer, r role) {
	p.line("\n// %s is the state of the role that %s declares.\ntype %[1]s struct {", r.name, roleFile(r.name))
	if r.name != commander {
		p.line("Running bool")
	}
	for _, f := range r.modelFields() {
		if f.comment != "" {
			p.line("// %s", f.comment)
		}
		if f.isMachineState() {
			p.line("%s", f.modelType)
		} else {
			p.line("%s %s", f.name, f.modelType)
		}
	}
	p.line("}")
}

// writeRoleMapping writes a function that replaces the fields of r for which there is code.
func writeRoleMapping(p *printer, signature string, fields []roleField, code func(roleField) string) {
	p.line("\n%s {", signature)
	for _, f := range fields {
		if code(f) != "" {
			p.line("%s", f.in("$ = "+code(f), "r", ""))
		}
	}
	p.line("return r\n}")
}

func writeRoleProjection(p *printer, roles []role) {
	p.header("projection", "multipaxos/checker/model", "multipaxos/impl/paxos")
	for _, r := range roles {
		running, omitted := "Running: true,\n", ""
		if r.name == commander {
			running = ""
		}
		if len(r.inModel()) < len(r.fields) {
			omitted = ", without its checkpoint and the result of its executed slots"
		}
		p.line("\n// %s converts the role%s.\nfunc (p *Projection) %[1]s(r *paxos.%[1]s) model.%[1]s {", r.name, omitted)
		p.line("return model.%s{\n%s%s}\n}", r.name, running,
			literal(r.inModel(), func(f roleField) string { return f.toModel }))
		p.line("\n// %sOf converts the role back%s.\nfunc %[1]sOf(r model.%[1]s) *paxos.%[1]s {", r.name, omitted)
		p.line("return &paxos.%s{\n%s}\n}", r.name,
			literal(r.inModel(), func(f roleField) string { return f.fromModel }))
	}
}

func writeRoleComparisons(p *printer, roles []role) {
	p.header("refine", "slices", "",
		"multipaxos/checker/internal/projection", "multipaxos/checker/model", "multipaxos/impl/paxos")
	for _, r := range roles {
		p.line("")
		byHand := slices.DeleteFunc(slices.Clone(r.fields), func(f roleField) bool { return f.same != "" })
		if len(byHand) > 0 {
			p.line("// same%s leaves these fields to compare.go: %s.", r.name,
				strings.Join(each(byHand, func(f roleField) string { return f.name }), ", "))
		}
		p.line("func same%s(m *model.%[1]s, r *paxos.%[1]s) bool {", r.name)
		conditions := each(r.fields, func(f roleField) string { return f.in(f.same, "m", "r") })
		if r.name != commander {
			p.line("if r == nil {\nreturn !m.Running\n}")
			conditions = slices.Insert(conditions, 0, "m.Running")
		}
		p.line("return %s\n}", conjunction(conditions))
	}
}

// writeRoleKeys leaves out the released fields, which have a handwritten encoding.
func writeRoleKeys(p *printer, roles []role) {
	p.header("explore", "multipaxos/impl/paxos")
	p.line("// newFields encodes the fields of a role that encode.go does not.")
	p.line("func (e *encoder) newFields(role paxos.Role) {")
	for _, r := range roles {
		added := slices.DeleteFunc(slices.Clone(r.fields), func(f roleField) bool { return f.isReleased })
		if len(added) > 0 {
			p.line("if r, ok := role.(*paxos.%s); ok {\n%s\n}", r.name,
				strings.Join(each(added, func(f roleField) string { return f.in(f.stateKey, "r", "") }), "\n"))
		}
	}
	p.line("}")
}

func writeRoleTLCPrinter(p *printer, roles []role) {
	p.header("tracetlc", "multipaxos/impl/paxos")
	p.line("// A method for a role writes the fields that have changed, or all fields if before is nil.")
	for _, r := range roles {
		if r.name == commander {
			p.line("\nfunc (w *writer) commander(c *paxos.Commander) string {\nreturn record{")
			for _, f := range r.fields {
				p.line("%s", f.in(`"@ |-> " + `+f.tlcValue+",", "c", ""))
			}
			p.line("}.String()\n}")
			continue
		}
		p.line("\nfunc (w *writer) %s(before, after *paxos.%s) (r record) {", r.tlaName(), r.name)
		p.line("was, isNew := roleBefore(before)")
		for _, f := range r.fields {
			before := strings.ReplaceAll(f.tlcValue, "$", "#")
			whole := fmt.Sprintf(`r.addIfChanged(isNew, "@", %s, %s)`, before, f.tlcValue)
			p.line("%s", f.in(cmp.Or(f.tlcChange, whole), "after", "was"))
		}
		p.line("return r\n}")
	}
}

// writeRoleStream writes the encoding of roles for the evaluator of users' properties.
func writeRoleStream(p *printer, roles []role) {
	p.header("evaluator", "multipaxos/checker/model")
	for _, r := range roles {
		var names, code []string
		for _, f := range r.modelFields() {
			if f.isMachineState() {
				names, code = append(names, "machine sessions voters"), append(code, "w.state(r.Slot, &r.MachineState)")
			} else {
				names, code = append(names, f.tlaName()), append(code, f.in(f.stream, "r", ""))
			}
		}
		p.line("\nvar kindOf%s = kind(%q)", r.name, strings.Join(names, " "))
		if r.name == commander {
			p.line("\nfunc (w *Run) commander(r model.Commander) {\nw.record(kindOfCommander)")
		} else {
			p.line("\nfunc (w *Run) %s(r *model.%s) {", r.tlaName(), r.name)
			p.line("if !w.role(r.Running, kindOf%s) {\nreturn\n}", r.name)
		}
		p.line("%s\n}", strings.Join(code, "\n"))
	}
}

// writeRoleFields writes the names of each role's fields for Trace.tla, and of those that an event
// patches.
func writeRoleFields(p *printer, roles []role) {
	define := func(name string, includes func(roleField) bool) {
		var entries []string
		for _, r := range roles {
			if r.name == commander {
				continue
			}
			fields := slices.DeleteFunc(slices.Clone(r.fields), func(f roleField) bool { return !includes(f) })
			names := each(fields, func(f roleField) string { return strconv.Quote(f.tlaName()) })
			entries = append(entries, fmt.Sprintf("%s |-> {%s}", r.tlaName(), strings.Join(names, ", ")))
		}
		p.line("%s ==\n    [%s]", name, strings.Join(entries, ",\n     "))
	}
	define("Fields", func(roleField) bool { return true })
	define("Tables", func(f roleField) bool { return f.tlcChange != "" })
}
