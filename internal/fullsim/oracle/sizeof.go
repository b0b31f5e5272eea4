package oracle

import (
	"reflect"
	"strings"
	"sync"
)

// sizeOf returns the bytes that can be reached from a pointer, without the simulator's own objects.
// Shared memory counts once.
func sizeOf(root any) int {
	m := meter{seen: map[uintptr]int{}}
	m.visit(reflect.ValueOf(root))
	return m.total
}

type meter struct {
	seen  map[uintptr]int // the size that is counted for each address
	total int
}

// count adds the memory at an address, and reports whether any of it is new.
func (m *meter) count(address uintptr, size int) bool {
	counted := m.seen[address]
	if size <= counted {
		return false
	}
	m.seen[address] = size
	m.total += size - counted
	return true
}

// visit counts what v points to. The caller has counted v itself.
func (m *meter) visit(v reflect.Value) {
	if !hasPointers(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.String:
		m.count(v.Pointer(), v.Len())
	case reflect.Pointer:
		if t := v.Type().Elem(); !v.IsNil() && !isForeign(t) && m.count(v.Pointer(), int(t.Size())) {
			m.visit(v.Elem())
		}
	case reflect.Interface:
		if !v.IsNil() {
			m.visit(v.Elem())
		}
	case reflect.Slice:
		// Entries beyond the length still keep their memory alive.
		if t := v.Type().Elem(); m.count(v.Pointer(), v.Cap()*int(t.Size())) && hasPointers(t) {
			m.visitEntries(v.Slice(0, v.Cap()))
		}
	case reflect.Array:
		m.visitEntries(v)
	case reflect.Map:
		if t := v.Type(); m.count(v.Pointer(), v.Len()*int(t.Key().Size()+t.Elem().Size())) {
			for entries := v.MapRange(); entries.Next(); {
				m.visit(entries.Key())
				m.visit(entries.Value())
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			m.visit(v.Field(i))
		}
	}
}

func (m *meter) visitEntries(v reflect.Value) {
	for i := range v.Len() {
		m.visit(v.Index(i))
	}
}

// isForeign reports whether a type belongs to the simulator, or to a facility that outlives a
// member.
func isForeign(t reflect.Type) bool {
	path := t.PkgPath()
	return path == "log/slog" || path == "time" || path == "context" || strings.HasSuffix(path, "/impl/journal") ||
		strings.Contains(path, "/internal/fullsim/")
}

var pointerTypes sync.Map // caches hasPointers

// hasPointers reports whether a value of the type can lead to memory that counts.
func hasPointers(t reflect.Type) (has bool) {
	switch t.Kind() {
	case reflect.String, reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map:
		return true
	case reflect.Array:
		return hasPointers(t.Elem())
	case reflect.Struct:
		if cached, ok := pointerTypes.Load(t); ok {
			return cached.(bool)
		}
		for i := range t.NumField() {
			has = has || hasPointers(t.Field(i).Type)
		}
		has = has && !isForeign(t)
		pointerTypes.Store(t, has)
	}
	return has
}
