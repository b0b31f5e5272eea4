package vectors

import (
	"bytes"
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"multipaxos/checker/model"
	"multipaxos/impl/trace"
)

// This file writes values of the Go specification as JSON, with the names that they have in TLA+.
// It uses reflection, so that a new field or message needs no change here.

// encoded is JSON text.
type encoded string

// appendFields appends all fields of a vector but its name.
func (s *step) appendFields(b []byte) []byte {
	pre, post := record{}, record{}
	x, y := reflect.ValueOf(s.pre).Elem(), reflect.ValueOf(&s.post).Elem()
	for _, f := range fieldsOf(x.Type()) {
		if f.name == "shelved" || f.name == "out" || f.name == "answers" {
			continue
		}
		before := appendValue(nil, x.FieldByIndex(f.index))
		pre[f.name] = encoded(before)
		if after := appendValue(make([]byte, 0, len(before)), y.FieldByIndex(f.index)); !bytes.Equal(before, after) {
			post[f.name] = encoded(after)
		}
	}

	c := s.config
	add := func(name string, value any) { b = appendMember(b, name, reflect.ValueOf(value)) }
	add("operator", s.operator)
	add("input", s.input)
	add("choice", s.choice)
	add("constants", record{"Nodes": c.Nodes, "FirstMembers": c.FirstMembers, "Alpha": c.Alpha, "Window": c.Window,
		"MaxSessions": c.MaxSessions})
	add("pre", pre)
	add("post", post)
	add("out", setOf(s.post.Out))
	add("answers", setOf(s.post.Answers))
	return b[:len(b)-1]
}

// setOf hides the order and the repetitions of a list, which the specification does not have.
func setOf[T any](list []T) (set []encoded) {
	for _, item := range list {
		set = append(set, encoded(appendValue(nil, reflect.ValueOf(item))))
	}
	slices.Sort(set)
	return slices.Compact(set)
}

func appendValue(b []byte, v reflect.Value) []byte {
	if v.Kind() == reflect.Int {
		return strconv.AppendInt(b, v.Int(), 10)
	}
	if v.Kind() == reflect.Struct {
		return appendStruct(b, v)
	}
	if v.Kind() == reflect.Slice {
		return appendSlice(b, v)
	}
	switch v := v.Interface().(type) {
	case encoded:
		return append(b, v...)
	case bool:
		return strconv.AppendBool(b, v)
	case string:
		return strconv.AppendQuote(b, v)
	case model.MessageType:
		return strconv.AppendQuote(b, v.String())
	case model.Nodes:
		return appendSlice(b, reflect.ValueOf(slices.Collect(v.All)))
	case record:
		b = append(b, '{')
		for _, name := range slices.Sorted(maps.Keys(v)) {
			b = appendMember(b, name, reflect.ValueOf(v[name]))
		}
		return closeWith(b, '}')
	}
	panic("vectors: no JSON form for " + v.Type().String())
}

func appendStruct(b []byte, v reflect.Value) []byte {
	fields := fieldsOf(v.Type())
	switch {
	case v.Type() == reflect.TypeFor[model.Message]():
		fields = messageFields()[v.Interface().(model.Message).Type.String()]
	case fields[0].name == "running": // a role
		if !v.Field(0).Bool() {
			return append(b, "null"...)
		}
		fields = fields[1:]
	}
	b = append(b, '{')
	for _, f := range fields {
		b = appendMember(b, f.name, v.FieldByIndex(f.index))
	}
	return closeWith(b, '}')
}

func appendSlice(b []byte, v reflect.Value) []byte {
	if isTable := strings.HasPrefix(v.Type().Elem().Name(), "Entry["); isTable {
		b = append(b, '{')
		for i := range v.Len() {
			b = appendMember(b, strconv.FormatInt(v.Index(i).Field(0).Int(), 10), v.Index(i).Field(1))
		}
		return closeWith(b, '}')
	}
	b = append(b, '[')
	for i := range v.Len() {
		b = append(appendValue(b, v.Index(i)), ',')
	}
	return closeWith(b, ']')
}

// appendMember appends a member of an object, and a comma.
func appendMember(b []byte, name string, v reflect.Value) []byte {
	b = append(append(append(b, '"'), name...), `":`...)
	return append(appendValue(b, v), ',')
}

func closeWith(b []byte, bracket byte) []byte {
	return append(bytes.TrimSuffix(b, []byte(",")), bracket)
}

// A field is a name in the specification, and the index of its value in a struct.
type field struct {
	name  string
	index []int
}

func specName(f reflect.StructField) string {
	return cmp.Or(f.Tag.Get("tla"), strings.ToLower(f.Name[:1])+f.Name[1:])
}

var knownFields sync.Map // caches fieldsOf by type

func fieldsOf(t reflect.Type) (fields []field) {
	if known, ok := knownFields.Load(t); ok {
		return known.([]field)
	}
	for _, f := range reflect.VisibleFields(t) {
		if name := specName(f); !f.Anonymous && name != "-" {
			fields = append(fields, field{name, f.Index})
		}
	}
	knownFields.Store(t, fields)
	return fields
}

// messageFields returns the fields of model.Message that each type of message has.
var messageFields = sync.OnceValue(func() map[string][]field {
	all, holder := map[string][]field{}, reflect.TypeFor[model.Message]()
	for name, m := range trace.Messages() {
		all[name] = slices.Clone(fieldsOf(holder)[:3]) // type, from and to
		for f := range reflect.TypeOf(m).Fields() {
			held, _ := holder.FieldByName(cmp.Or(f.Tag.Get("model"), f.Name))
			all[name] = append(all[name], field{specName(f), held.Index})
		}
	}
	return all
})
