// Package onefield makes pairs of states that differ in one field of one role. With them, a test
// checks that code which copies, compares or prints states omits no field. The package finds the
// fields by reflection, so it shares no list with the generator of that code.
package onefield

import (
	"fmt"
	"reflect"
)

// A Pair is two states with the same single role. All its fields are zero, but for one in Changed.
type Pair[S any] struct {
	Name          string // such as Scout.Promised
	Zero, Changed S
}

// Pairs returns a pair for each exported field of each role. Each field of the struct S is a role,
// a pointer to one, or a slice or table of those. Pairs skips fields that only refer to other
// objects: interfaces, pointers and tables of pointers.
func Pairs[S any]() (pairs []Pair[S]) {
	for holder := range reflect.TypeFor[S]().Fields() {
		role := holder.Type
		for element := elementOf(role); element != nil; element = elementOf(role) {
			role = element
		}
		for _, field := range reflect.VisibleFields(role) {
			if !field.IsExported() || field.Anonymous || isReference(field.Type) {
				continue
			}
			changed := reflect.New(role).Elem()
			changed.FieldByIndex(field.Index).Set(nonzero(field.Type))
			p := Pair[S]{Name: holder.Name + "." + field.Name}
			reflect.ValueOf(&p.Zero).Elem().FieldByIndex(holder.Index).Set(wrap(holder.Type, reflect.Zero(role)))
			reflect.ValueOf(&p.Changed).Elem().FieldByIndex(holder.Index).Set(wrap(holder.Type, changed))
			pairs = append(pairs, p)
		}
	}
	return pairs
}

// elementOf returns what a pointer, a slice or a table holds, and nil for other types. A table is a
// struct with the method Put(key, value).
func elementOf(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		return t.Elem()
	}
	if put, ok := reflect.PointerTo(t).MethodByName("Put"); ok && t.Kind() == reflect.Struct {
		return put.Type.In(2)
	}
	return nil
}

func isReference(t reflect.Type) bool {
	element := elementOf(t)
	return t.Kind() == reflect.Interface || t.Kind() == reflect.Pointer || element != nil && isReference(element)
}

// wrap returns a value of type t that holds only v.
func wrap(t reflect.Type, v reflect.Value) reflect.Value {
	if t == v.Type() {
		return v
	}
	element, result := wrap(elementOf(t), v), reflect.New(t)
	switch t.Kind() {
	case reflect.Pointer:
		result = reflect.New(t.Elem())
		result.Elem().Set(element)
		return result
	case reflect.Slice:
		return reflect.Append(result.Elem(), element)
	}
	put := result.MethodByName("Put")
	put.Call([]reflect.Value{nonzero(put.Type().In(0)), element})
	return result.Elem()
}

// nonzero returns a value in which all numbers are 2. Unlike 1, that is also a set with a valid
// node ID.
func nonzero(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	switch element := elementOf(t); {
	case element != nil:
		return wrap(t, nonzero(element))
	case v.CanInt() || v.CanUint():
		return reflect.ValueOf(2).Convert(t)
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString("text")
	case t.Kind() == reflect.Struct:
		for field, part := range v.Fields() {
			part.Set(nonzero(field.Type))
		}
	default:
		panic(fmt.Sprintf("onefield: unsupported type %v", t))
	}
	return v
}
