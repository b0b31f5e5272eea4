package histories

import (
	"fmt"
	"slices"
	"strconv"
)

// A jsonObject is the JSON encoding of a Go struct. A field that is absent or null has its zero
// value.
type jsonObject struct {
	value
	from *reader
	name string // for messages
}

// open checks the fields of an object. An unknown one is harmless while it has its zero value,
// because that is what programs that predate it would leave there.
func (r *reader) open(v value, name string, known ...string) jsonObject {
	if v.kind != table && v.kind != nothing {
		r.fail(v.line, "%s must be an object, not %v", name, v)
	}
	r.checkFields(v, known, func(field, member value) {
		if !member.isZero() {
			r.ignoreField(member.line, name+"."+field.text, fmt.Sprintf("%s.%.60s", name, field.text))
		}
	})
	return jsonObject{v, r, name}
}

// checkFields rejects a table that repeats a known field, and calls unknown for each other field.
func (r *reader) checkFields(v value, known []string, unknown func(field, member value)) {
	var seen uint64
	for i := 0; i < len(v.items); i += 2 {
		switch field := v.items[i]; {
		case !slices.Contains(known, field.text):
			unknown(field, v.items[i+1])
		case seen>>slices.Index(known, field.text)&1 == 1:
			r.fail(field.line, "duplicate field %s", field.text)
		default:
			seen |= 1 << slices.Index(known, field.text)
		}
	}
}

// isZero reports whether a value encodes a zero value of Go. An empty object does not: it is a
// pointer that is set.
func (v value) isZero() bool {
	switch v.kind {
	case boolean:
		return v.text == "false"
	case number:
		return v.text == "0"
	case table:
		for i := 1; i < len(v.items); i += 2 {
			if member := v.items[i]; !member.isZero() && (member.kind != table || len(member.items) > 0) {
				return false
			}
		}
		return len(v.items) > 0
	}
	return v.text == "" && len(v.items) == 0
}

func (o jsonObject) require(fields ...string) {
	for _, field := range fields {
		if o.path(field).kind == nothing {
			o.from.fail(o.line, "%s has no field %s", o.name, field)
		}
	}
}

func (o jsonObject) field(field string, k kind, description string) value {
	v := o.path(field)
	if v.kind != k && v.kind != nothing {
		o.from.fail(v.line, "%s must be %s, not %v", field, description, v)
	}
	return v
}

func (o jsonObject) object(field string, known ...string) jsonObject {
	return o.from.open(o.path(field), field, known...)
}

func (o jsonObject) string(field string) string { return o.field(field, text, "a string").text }
func (o jsonObject) boolean(field string) bool {
	return o.field(field, boolean, "a boolean").text == "true"
}

func (o jsonObject) list(field string) []value {
	items := o.field(field, list, "a list").items
	o.from.reserve(o.line, 0, len(items), 0)
	return items
}

func (o jsonObject) integer(field string) int64 {
	v := o.field(field, number, "an integer")
	n, err := strconv.ParseInt(v.text, 10, 64)
	if err != nil && v.kind != nothing {
		o.from.fail(v.line, "%s must be an integer, not %v", field, v)
	}
	return n
}
