package model

import (
	"cmp"
	"reflect"
	"sync"
	"unicode"
)

// This file maps the fields of the Go structs to those of the records in the TLA+ specification.
// Code that reads TLC's states, or writes states for TLC, uses this mapping, so that it need not
// list the fields again.

// A RecordField is the name of a record's field, and its index in the struct.
type RecordField struct {
	Name  string
	Index []int
}

var recordFields sync.Map // caches RecordFields by type

// RecordFields returns the fields of the record that a struct stands for. A field has the name in
// its tla tag, or else its Go name with the first letter in lower case. A field with the tag "-" is
// left out. So is Running, because in TLA+ a role that does not run is the value None.
func RecordFields(t reflect.Type) (list []RecordField) {
	if known, ok := recordFields.Load(t); ok {
		return known.([]RecordField)
	}
	for _, f := range reflect.VisibleFields(t) {
		name := cmp.Or(f.Tag.Get("tla"), string(unicode.ToLower(rune(f.Name[0])))+f.Name[1:])
		if !f.Anonymous && f.Name != "Running" && name != "-" {
			list = append(list, RecordField{name, f.Index})
		}
	}
	recordFields.Store(t, list)
	return list
}

// A MessageField is the name of a message's field in the specification, and in Message.
type MessageField struct{ Name, GoName string }

// String returns the name in the specification.
func (f MessageField) String() string { return f.Name }
