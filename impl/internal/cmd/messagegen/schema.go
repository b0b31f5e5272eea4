package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// A schema lists the messages between nodes, in the order of their declarations.
type schema []message

type message struct {
	name   string
	fields []field
}

type field struct {
	*kind
	name     string // in package paxos
	model    string // in model.Message
	key      string // in a trace
	omitZero bool
	since    int    // 0 if all versions of the trace format have it
	reader   string // "From" or "To", for the number of a read
}

// unmodeled is the message that the specification lacks, because it only decides when a timer acts.
const unmodeled = "Stalled"

// modeled returns the messages of the specification.
func (s schema) modeled() schema {
	return slices.DeleteFunc(slices.Clone(s), func(m message) bool { return m.name == unmodeled })
}

// modelFields returns the fields of model.Message, which is the union of all messages.
func (s schema) modelFields() (fields []field) {
	for _, m := range s.modeled() {
		for _, f := range m.fields {
			if !slices.ContainsFunc(fields, func(g field) bool { return g.model == f.model }) {
				fields = append(fields, f)
			}
		}
	}
	return byKind(fields)
}

// byKind returns the fields in the order of kinds.
func byKind(fields []field) []field {
	return slices.SortedStableFunc(slices.Values(fields), func(f, g field) int {
		return slices.Index(kinds, f.kind) - slices.Index(kinds, g.kind)
	})
}

// tlaName returns the name of the field in the specification.
func (f field) tlaName() string { return lowerFirst(f.name) }

func lowerFirst(name string) string { return strings.ToLower(name[:1]) + name[1:] }

const groupComment = "The messages between nodes.\n"

func parseSchema(source []byte) (s schema, err error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, schemaFile, source, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.TYPE || !strings.HasPrefix(group.Doc.Text(), groupComment) {
			continue
		}
		for _, spec := range group.Specs {
			m, at, err := parseMessage(spec.(*ast.TypeSpec), s)
			if err != nil {
				return nil, fmt.Errorf("%v: %w", positions.Position(at), err)
			}
			s = append(s, m)
		}
	}
	if len(s) == 0 {
		return nil, fmt.Errorf("%s has no group of types with the comment %q", schemaFile, groupComment)
	}
	return s, nil
}

// parseMessage parses the message that follows the earlier ones. An error comes with its position.
func parseMessage(spec *ast.TypeSpec, earlier schema) (message, token.Pos, error) {
	m := message{name: spec.Name.Name}
	body, ok := spec.Type.(*ast.StructType)
	if !ok {
		return m, spec.Pos(), fmt.Errorf("message %s is not a struct", m.name)
	}
	for _, decl := range body.Fields.List {
		f, err := parseField(decl)
		if err != nil {
			return m, decl.Pos(), err
		}
		for _, other := range earlier.modelFields() {
			if other.model == f.model && other.kind != f.kind {
				return m, decl.Pos(), fmt.Errorf("%s is a %s in another message: rename it, or give it a model tag",
					f.model, other.goType)
			}
		}
		if slices.ContainsFunc(m.fields, func(g field) bool { return g.model == f.model }) {
			return m, decl.Pos(), fmt.Errorf("two fields of %s share the model's field %s", m.name, f.model)
		}
		m.fields = append(m.fields, f)
	}
	return m, token.NoPos, nil
}

func parseField(decl *ast.Field) (f field, err error) {
	if len(decl.Names) != 1 || decl.Tag == nil {
		return f, fmt.Errorf("a field needs a line of its own, a name and a json tag")
	}
	text, _ := strconv.Unquote(decl.Tag.Value) // the parser has checked it
	tag := reflect.StructTag(text)
	f.name = decl.Names[0].Name
	f.model = cmp.Or(tag.Get("model"), f.name)
	f.reader = tag.Get("reader")
	if f.key, f.omitZero = strings.CutSuffix(tag.Get("json"), ",omitzero"); f.key == "" {
		return f, fmt.Errorf("%s needs a json tag", f.name)
	}
	if f.since, err = parseSince(f.name, tag); err != nil {
		return f, err
	}
	goType := types.ExprString(decl.Type)
	i := slices.IndexFunc(kinds, func(k *kind) bool { return k.goType == goType })
	if i < 0 {
		return f, fmt.Errorf("%s has the type %s: add it to %s/kinds.go", f.name, goType, generatorDir)
	}
	f.kind = kinds[i]
	if f.kind == readKind && f.reader != "From" && f.reader != "To" {
		return f, fmt.Errorf(`%s is the number of a read, so it needs the tag reader:"From" or reader:"To"`, f.name)
	}
	if f.omitZero && f.kind != slotKind {
		return f, fmt.Errorf("%s: only a Slot can have omitzero", f.name)
	}
	return f, nil
}

// parseSince returns the version in a field's tag since, or 0 if it has none.
func parseSince(name string, tag reflect.StructTag) (int, error) {
	text := cmp.Or(tag.Get("since"), "0")
	since, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%s: since must be a trace version, not %q", name, text)
	}
	return since, nil
}
