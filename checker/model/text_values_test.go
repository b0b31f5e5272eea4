package model

// This file writes Go values in TLA+, and corrupts them. It uses reflection, so that a new field of
// a role or a message is compared without a change here.

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/tlc/tlavalue"
)

type (
	set[T any]     []T // may repeat an element
	perNode[T any] []T // a function on 1 .. n, whose domain never changes
)

// put returns a copy of p with another value for n.
func (p perNode[T]) put(n int, value T) perNode[T] {
	p = slices.Clone(p)
	p[n-1] = value
	return p
}

// subsets returns all subsets of s.
func (s set[T]) subsets() []set[T] {
	all := []set[T]{nil}
	for _, x := range s {
		for _, subset := range all {
			all = append(all, append(slices.Clip(subset), x))
		}
	}
	return all
}

func union[T comparable](s set[T], more ...T) set[T] { return slices.Concat(s, without(more, s)) }

func genericName(t reflect.Type) string {
	name, _, _ := strings.Cut(t.Name(), "[")
	return name
}

// recordOf returns the fields that a struct has in TLA+. It has none if it is None.
func recordOf(v reflect.Value) (fields []RecordField) {
	switch t := v.Type(); {
	case t == reflect.TypeFor[Message]():
		common := []MessageField{{"type", "Type"}, {"from", "From"}, {"to", "To"}}
		for _, f := range append(common, MessageFields[MessageType(v.FieldByName("Type").Uint())]...) {
			field, _ := t.FieldByName(f.GoName)
			fields = append(fields, RecordField{f.Name, field.Index})
		}
		return fields
	case t == reflect.TypeFor[logEntry]():
		return v.Interface().(logEntry).fields()
	case t.Field(0).Name == "Running" && !v.Field(0).Bool():
		return nil
	}
	return RecordFields(v.Type())
}

func tla(x any) string { return tlaValue(reflect.ValueOf(x)) }

func tlaValue(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Int:
		return strconv.FormatInt(v.Int(), 10)
	case reflect.Bool:
		return strings.ToUpper(strconv.FormatBool(v.Bool()))
	case reflect.Uint64:
		return tla(set[Address](slices.Collect(Nodes(v.Uint()).All)))
	case reflect.Struct:
		var fields []string
		for _, f := range recordOf(v) {
			fields = append(fields, f.Name+" |-> "+tlaValue(v.FieldByIndex(f.Index)))
		}
		if fields == nil {
			return "None"
		}
		return "[" + strings.Join(fields, ", ") + "]"
	case reflect.Slice:
		switch name := genericName(v.Type()); {
		case name == "set":
			return braces(sorted(tlaItems(v)))
		case name == "Table" && v.Len() > 0:
			var pairs []string
			for _, e := range v.Seq2() {
				pairs = append(pairs, tlaValue(e.Field(0))+" :> "+tlaValue(e.Field(1)))
			}
			return "(" + strings.Join(pairs, " @@ ") + ")"
		}
		return "<<" + strings.Join(tlaItems(v), ", ") + ">>"
	}
	return strconv.Quote(fmt.Sprint(v))
}

func tlaItems(v reflect.Value) (items []string) {
	for _, item := range v.Seq2() {
		items = append(items, tlaValue(item))
	}
	return items
}

func braces(items []string) string { return "{" + strings.Join(items, ", ") + "}" }

// replaceRecords replaces each record in text by f's result, from the inside out.
func replaceRecords(text string, f func(record string) string) string {
	var out []byte
	var starts []int
	for _, b := range []byte(text) {
		switch out = append(out, b); b {
		case '[':
			starts = append(starts, len(out)-1)
		case ']':
			start := starts[len(starts)-1]
			starts = starts[:len(starts)-1]
			if inner := string(out[start:]); strings.Contains(inner, "|->") {
				out = append(out[:start], f(inner)...)
			}
		}
	}
	return string(out)
}

func isSame(a, b reflect.Value) bool {
	return reflect.DeepEqual(a.Interface(), b.Interface()) || tlaValue(a) == tlaValue(b)
}

// tlaExcept returns the clauses of an EXCEPT that turns a into b, which are at path.
func tlaExcept(path string, a, b reflect.Value) (clauses []string) {
	switch name := genericName(a.Type()); {
	case isSame(a, b):
	case name == "set":
		was, is := tlaItems(a), tlaItems(b)
		return []string{fmt.Sprintf(`%s = (@ \ %s) \cup %s`, path, braces(without(was, is)), braces(without(is, was)))}
	case name == "perNode":
		for i := range a.Len() {
			clauses = append(clauses, tlaExcept(fmt.Sprintf("%s[%d]", path, i+1), a.Index(i), b.Index(i))...)
		}
	case name == "Table" && slices.Equal(keysOf(a), keysOf(b)):
		for i, key := range keysOf(a) {
			at := fmt.Sprintf("%s[%d]", path, key)
			clauses = append(clauses, tlaExcept(at, a.Index(i).Field(1), b.Index(i).Field(1))...)
		}
	case a.Kind() == reflect.Struct && reflect.DeepEqual(recordOf(a), recordOf(b)):
		for _, f := range recordOf(a) {
			clauses = append(clauses, tlaExcept(path+"."+f.Name, a.FieldByIndex(f.Index), b.FieldByIndex(f.Index))...)
		}
	default:
		return []string{path + " = " + tlaValue(b)}
	}
	return clauses
}

func keysOf(table reflect.Value) (keys []int64) {
	for i := range table.Len() {
		keys = append(keys, table.Index(i).Field(0).Int())
	}
	return keys
}

// tlaChanges returns a tuple with the changes of each variable, as comparisonModule prints it.
func tlaChanges[S any](before, after S) string {
	var all []string
	from, to := reflect.ValueOf(before), reflect.ValueOf(after)
	for i := range from.NumField() {
		var changes []string
		switch a, b := from.Field(i), to.Field(i); {
		case reflect.DeepEqual(a.Interface(), b.Interface()):
		case genericName(a.Type()) == "set":
			was, is := tlaItems(a), tlaItems(b)
			changes = append(without(was, is), without(is, was)...)
		case genericName(a.Type()) == "perNode":
			for n := range a.Len() {
				if !isSame(a.Index(n), b.Index(n)) {
					changes = append(changes, fmt.Sprintf("<<%d, %s>>", n+1, tlaValue(b.Index(n))))
				}
			}
		case !isSame(a, b):
			changes = []string{tlaValue(b)}
		}
		all = append(all, braces(changes))
	}
	return "<<" + strings.Join(all, ", ") + ">>"
}

// showChanges names the variables in a result of tlaChanges.
func showChanges[S any](changes string) (text string) {
	tuple, _ := tlavalue.Parse(changes)
	for i, item := range tuple.Items {
		for _, change := range item.Items {
			text += fmt.Sprintf("\n    %s: %v", RecordFields(reflect.TypeFor[S]())[i].Name, change)
		}
	}
	return text
}

// A corrupter changes one part of a state at a time.
type corrupter struct {
	rand   *rand.Rand
	donors map[reflect.Type][]reflect.Value // the parts of other states, which are plausible in this one
}

// collect adds v and its parts to the donors.
func (c corrupter) collect(v reflect.Value) {
	c.donors[v.Type()] = append(c.donors[v.Type()], v)
	switch v.Kind() {
	case reflect.Struct:
		for _, f := range recordOf(v) {
			c.collect(v.FieldByIndex(f.Index))
		}
	case reflect.Slice:
		for _, item := range v.Seq2() {
			c.collect(item)
		}
	}
}

func (c corrupter) donor(t reflect.Type) reflect.Value {
	if len(c.donors[t]) == 0 {
		return reflect.Zero(t)
	}
	return pick(c.rand, c.donors[t])
}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// corrupt calls visit after each small change of v, with its place and kind, and then restores v.
// It copies each slice that it changes, because states share them.
func (c corrupter) corrupt(v reflect.Value, path string, visit func(kind string)) {
	t := v.Type()
	original := reflect.New(t).Elem()
	original.Set(v)
	defer v.Set(original)
	try := func(kind string, value reflect.Value) {
		v.Set(value)
		visit(path + " " + kind)
		v.Set(original)
	}

	switch v.Kind() {
	case reflect.Int:
		try("up", reflect.ValueOf(int(v.Int()+1)))
		try("down", reflect.ValueOf(int(v.Int()-1)))
		if v.Int() > 1 {
			try("down", reflect.Zero(t))
		}
	case reflect.Bool:
		try("flip", reflect.ValueOf(!v.Bool()))
	case reflect.Uint64:
		try("replace", c.donor(t))
	case reflect.Struct:
		if m, ok := v.Addr().Interface().(*Message); ok {
			path += m.Type.String()
		} else if path != "" {
			try("zero", reflect.Zero(t))
			try("replace", c.donor(t))
		}
		fields := recordOf(v)
		for _, i := range c.rand.Perm(len(fields)) {
			c.corrupt(v.FieldByIndex(fields[i].Index), path+"."+fields[i].Name, visit)
		}
	case reflect.Slice:
		if visitAny := visit; genericName(t) == "Table" {
			visit = func(kind string) {
				if keys := keysOf(v); slices.IsSorted(keys) && len(slices.Compact(keys)) == v.Len() {
					visitAny(kind)
				}
			}
		}
		n := v.Len()
		prefix := func(end int) reflect.Value { return reflect.AppendSlice(reflect.Zero(t), original.Slice(0, end)) }
		for _, i := range c.rand.Perm(n) {
			v.Set(prefix(n))
			c.corrupt(v.Index(i), path+"[]", visit)
			if genericName(t) != "perNode" {
				try("delete", reflect.AppendSlice(prefix(i), original.Slice(i+1, n)))
			}
			if genericName(t) == "" {
				try(fmt.Sprint("repeat ", i, " of ", n), reflect.Append(prefix(n), original.Index(i)))
			}
		}
		if genericName(t) != "perNode" {
			try("append", reflect.Append(prefix(n), c.donor(t.Elem())))
			try("prepend", reflect.AppendSlice(reflect.Append(prefix(0), c.donor(t.Elem())), original))
		}
	}
}
