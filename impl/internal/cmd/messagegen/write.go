package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A printer collects generated text.
type printer struct{ strings.Builder }

func (p *printer) line(format string, args ...any) { fmt.Fprintf(p, format+"\n", args...) }

// header starts a Go file. An empty import separates two groups.
func (p *printer) header(name string, imports ...string) {
	p.line("package %s\n\nimport (", name)
	for _, path := range imports {
		if path == "" {
			p.line("")
		} else {
			p.line("%q", path)
		}
	}
	p.line(")")
}

// expand fills in the placeholders in the code of a kind.
func expand(code, value, other, name string) string {
	return strings.NewReplacer("$", value, "#", other, "@", name).Replace(code)
}

// inModel expands code for the field of the model.Message m.
func (f field) inModel(code string) string {
	return expand(code, "m."+f.model, "other."+f.model, f.tlaName())
}

// each returns the non-empty texts of the fields.
func each[F any](fields []F, text func(F) string) (texts []string) {
	for _, f := range fields {
		if t := text(f); t != "" {
			texts = append(texts, t)
		}
	}
	return texts
}

// conjunction joins conditions, one per line.
func conjunction(conditions []string) string {
	return cmp.Or(strings.Join(conditions, " &&\n"), "true")
}

func writeCodec(p *printer, s schema) {
	p.header("trace", "multipaxos/impl/paxos")
	p.line("// messages are the types of messages between nodes, by name.\nvar messages = kindsByName(")
	for _, m := range s {
		p.line("kindOf[paxos.Message]((*codec).fieldsOf%s),", m.name)
	}
	p.line(")")
	p.line("\n// ReceiveAction returns the action for the delivery of m.")
	p.line("func ReceiveAction(m paxos.Message) string {\nswitch m.(type) {")
	for _, m := range s {
		p.line("case paxos.%s:\nreturn receive + %[1]q", m.name)
	}
	p.line("}\nreturn receive + typeName(m) // a node-local message\n}")
	for _, m := range s {
		p.line("\nfunc (c *codec) fieldsOf%s(m *paxos.%[1]s) {", m.name)
		for _, f := range m.fields {
			code := f.codec
			if f.omitZero {
				code = `optional(c, "@", &$, integer)`
			}
			if f.since > 0 {
				code = fmt.Sprintf("if !c.header.Before(%d) { %s }", f.since, code)
			}
			p.line("%s", expand(code, "m."+f.name, "", f.key))
		}
		p.line("}")
	}
}

func writeModel(p *printer, s schema) {
	p.header("model", "fmt", "slices")
	s = s.modeled()
	writeModelTypes(p, s)

	p.line("\n// hasValidFields reports whether the fields of m's type have their types.")
	p.line("func (c *Config) hasValidFields(m *Message) bool {\nswitch m.Type {")
	for _, m := range s {
		p.line("case %s:\nreturn %s", m.name, conjunction(each(m.fields, func(f field) string {
			if f.omitZero {
				return f.inModel("$ >= 0")
			}
			return f.inModel(f.valid)
		})))
	}
	p.line("}\nreturn false\n}")

	p.line("\nfunc (p printer) message(m *Message) string {")
	p.line("%s\nswitch m.Type {", `text := fmt.Sprintf("%s %d→%d", m.Type, m.From, m.To)`)
	for _, m := range s {
		p.line("case %s:", m.name)
		for _, f := range byKind(m.fields) {
			p.line("%s", f.inModel(f.show))
		}
	}
	p.line("}\nreturn text\n}")

	fields := s.modelFields()
	p.line("\nfunc (m *Message) encode(b []byte) []byte {\nb = appendNumbers(b, int(m.Type), m.From, m.To)")
	for _, f := range fields {
		p.line("b = %s", f.inModel(cmp.Or(f.encode, "appendNumber(b, $)")))
	}
	p.line("return b\n}")

	writeMapping(p, "func (to Renaming) Message(m Message) Message", fields, func(f field) string { return f.rename })
	writeMapping(p, "func (m Message) Clipped() Message", fields, func(f field) string { return f.clip })
}

func writeModelTypes(p *printer, s schema) {
	p.line("// The messages.\nconst (\n%s MessageType = iota + 1", s[0].name)
	for _, m := range s[1:] {
		p.line("%s", m.name)
	}
	p.line(")\n\nvar typeNames = []string{")
	for _, m := range s {
		p.line("%s: %[1]q,", m.name)
	}
	p.line("}\n\n// Message holds the fields of every type of message; those that a type lacks are zero.")
	p.line("type Message struct {\nType MessageType\nFrom, To Address")
	for _, f := range s.modelFields() {
		var users []string
		for _, m := range s {
			users = append(users, each(m.fields, func(g field) string {
				switch {
				case g.model != f.model:
					return ""
				case g.name != g.model:
					return m.name + " (" + g.tlaName() + ")"
				}
				return m.name
			})...)
		}
		p.line("%s %s // in %s", f.model, f.modelType, strings.Join(users, ", "))
	}
	p.line("}\n\n// MessageFields are the fields of a message besides type, from and to.")
	p.line("var MessageFields = map[MessageType][]MessageField{")
	for _, m := range s {
		p.line("%s: {%s},", m.name, strings.Join(each(m.fields, func(f field) string {
			return fmt.Sprintf("{%q, %q}", f.tlaName(), f.model)
		}), ", "))
	}
	p.line("}")
}

// writeMapping writes a function that replaces the fields of m for which there is code.
func writeMapping(p *printer, signature string, fields []field, code func(field) string) {
	p.line("\n%s {", signature)
	for _, f := range fields {
		if code(f) != "" {
			p.line("%s", f.inModel("$ = "+code(f)))
		}
	}
	p.line("return m\n}")
}

func writeProjection(p *printer, s schema) {
	p.header("projection", "fmt", "", "multipaxos/checker/model", "multipaxos/impl/paxos")
	p.line("// Message converts a message between nodes, without its sender and receiver.")
	p.line("func (p *Projection) Message(m *model.Message, message paxos.Message) {\nswitch b := message.(type) {")
	for _, m := range s.modeled() {
		p.line("case paxos.%s:\nm.Type = model.%[1]s", m.name)
		for _, f := range m.fields {
			p.line("m.%s = %s", f.model, expand(f.toModel, "b."+f.name, "", ""))
		}
	}
	p.line("default:\n%s\n}\n}", `panic(fmt.Sprintf("projection: %v is not a message between nodes", message))`)

	p.line("\n// MessageOf converts a message between nodes. A Welcome gets no State, because the model has only")
	p.line("// part of it.\nfunc MessageOf(m *model.Message) paxos.Message {\nswitch m.Type {")
	for _, m := range s.modeled() {
		p.line("case model.%s:\nreturn paxos.%[1]s{", m.name)
		for _, f := range m.fields {
			if f.fromModel != "" {
				p.line("%s: %s,", f.name, f.inModel(f.fromModel))
			}
		}
		p.line("}")
	}
	p.line("}\n%s\n}", `panic(fmt.Sprintf("projection: unknown message type in %+v", *m))`)
}

func writeComparisons(p *printer, s schema) {
	p.header("refine", "slices", "", "multipaxos/checker/model", "multipaxos/impl/paxos")
	p.line("// sameModelMessage compares two messages of the model, but for a Welcome's State.")
	p.line("func sameModelMessage(m, other *model.Message) bool {")
	p.line("return m.Type == other.Type && m.From == other.From && m.To == other.To &&\n%s\n}",
		conjunction(each(s.modelFields(), func(f field) string { return f.inModel(f.sameInModel) })))

	p.line("\n// sameCodeMessage compares two messages of the code. Some have tables, which == cannot compare.")
	p.line("func sameCodeMessage(a, b paxos.Message) bool {\nswitch m := a.(type) {")
	for _, m := range s {
		if !slices.ContainsFunc(m.fields, func(f field) bool { return f.sameInCode != "" }) {
			continue
		}
		p.line("case paxos.%s:\nother, ok := b.(paxos.%[1]s)\nreturn ok &&\n%s", m.name,
			conjunction(each(m.fields, func(f field) string {
				return expand(cmp.Or(f.sameInCode, "$ == #"), "m."+f.name, "other."+f.name, "")
			})))
	}
	p.line("}\nreturn a == b\n}")
}

// arguments returns the fields of m in the order of its constructor in Trace.tla.
func (m message) arguments() []field {
	var others, tables []field
	for _, f := range m.fields {
		if f.isTable {
			tables = append(tables, f)
		} else {
			others = append(others, f)
		}
	}
	return append(others, tables...)
}

func writeTLCPrinter(p *printer, s schema) {
	p.header("tracetlc", "multipaxos/impl/paxos")
	p.line("// constructor writes a message with its constructor in Trace.tla.")
	p.line("func (w *writer) constructor(e paxos.Envelope) string {\nswitch m := e.Message.(type) {")
	for _, m := range s {
		p.line("case paxos.%s:\nreturn list(\"M%[1]s(\", []string{\nw.address(e.From), w.address(e.To),", m.name)
		for _, f := range m.arguments() {
			p.line("%s,", expand(strings.ReplaceAll(f.tlcArguments, "READER", f.reader), "m."+f.name, "", ""))
		}
		p.line(`}, ")")`)
	}
	p.line("}\nreturn quote(e.String()) // not a message of the specification\n}")
}

// writeStream writes the encoding of messages for the evaluator of users' properties.
func writeStream(p *printer, s schema) {
	p.header("evaluator", "multipaxos/checker/model")
	for _, m := range s.modeled() {
		p.line("var kindOf%s = messageKind(%[1]q, %q)", m.name, strings.Join(each(m.fields, field.tlaName), " "))
	}
	p.line("\nfunc (w *Run) message(m *model.Message) {\nswitch m.Type {")
	for _, m := range s.modeled() {
		p.line("case model.%s:\nw.envelope(kindOf%[1]s, m)", m.name)
		for _, f := range m.fields {
			p.line("%s", f.inModel(strings.ReplaceAll(f.stream, "READER", f.reader)))
		}
	}
	p.line("}\n}")
}

func writeConstructors(p *printer, s schema) {
	for _, m := range s {
		parameters := append([]string{"f", "t"}, each(m.arguments(), func(f field) string {
			return expand(f.tlaParameters, "", "", f.tlaName())
		})...)
		p.line("M%s(%s) ==", m.name, strings.Join(parameters, ", "))
		entries := append([]string{fmt.Sprintf("type |-> %q, from |-> f, to |-> t", m.name)},
			each(m.fields, func(f field) string { return expand("@ |-> "+f.tlaValue, "", "", f.tlaName()) })...)
		p.line("    [%s]", strings.Join(entries, ",\n     "))
	}
}
