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
	m.visit(reflect.ValueOf(root), layoutOf(reflect.TypeOf(root)))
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
func (m *meter) visit(v reflect.Value, l *layout) {
	switch l.kind {
	case reflect.String:
		m.count(v.Pointer(), v.Len())
	case reflect.Pointer:
		if !v.IsNil() && m.count(v.Pointer(), l.elem.size) {
			m.visit(v.Elem(), l.elem)
		}
	case reflect.Interface:
		if !v.IsNil() {
			m.visit(v.Elem(), layoutOf(v.Elem().Type()))
		}
	case reflect.Slice:
		// Entries beyond the length still keep their memory alive.
		if m.count(v.Pointer(), v.Cap()*l.elem.size) && l.elem.hasPointers() {
			m.visitEntries(v.Slice(0, v.Cap()), l.elem)
		}
	case reflect.Array:
		m.visitEntries(v, l.elem)
	case reflect.Map:
		if m.count(v.Pointer(), v.Len()*(l.key.size+l.elem.size)) {
			for entries := v.MapRange(); entries.Next(); {
				m.visit(entries.Key(), l.key)
				m.visit(entries.Value(), l.elem)
			}
		}
	case reflect.Struct:
		for _, f := range l.fields {
			m.visit(v.Field(f.index), f.layout)
		}
	}
}

func (m *meter) visitEntries(v reflect.Value, entry *layout) {
	for i := range v.Len() {
		m.visit(v.Index(i), entry)
	}
}

// A layout says where the values of a type have pointers to memory that counts.
type layout struct {
	size      int
	kind      reflect.Kind // Invalid if they have none
	key, elem *layout
	fields    []field // only those that have such pointers
}

type field struct {
	index  int
	layout *layout
}

func (l *layout) hasPointers() bool { return l.kind != reflect.Invalid }

// layouts caches the results of layoutOf.
var layouts sync.Map // map[reflect.Type]*layout

func layoutOf(t reflect.Type) *layout {
	l, ok := layouts.Load(t)
	if !ok {
		l, _ = layouts.LoadOrStore(t, newLayout(t, map[reflect.Type]*layout{}))
	}
	return l.(*layout)
}

// newLayout returns the layout of a type. If that is recursive, it meets its own unfinished layout
// in begun, which counts as having pointers.
func newLayout(t reflect.Type, begun map[reflect.Type]*layout) *layout {
	if l := begun[t]; l != nil {
		return l
	}
	l := &layout{size: int(t.Size()), kind: t.Kind()}
	begun[t] = l

	hasPointers := true
	switch t.Kind() {
	case reflect.String, reflect.Interface:
	case reflect.Pointer:
		hasPointers = !isForeign(t.Elem())
		l.elem = newLayout(t.Elem(), begun)
	case reflect.Slice:
		l.elem = newLayout(t.Elem(), begun)
	case reflect.Array:
		l.elem = newLayout(t.Elem(), begun)
		hasPointers = l.elem.hasPointers()
	case reflect.Map:
		l.key = newLayout(t.Key(), begun)
		l.elem = newLayout(t.Elem(), begun)
	case reflect.Struct:
		for i := 0; i < t.NumField() && !isForeign(t); i++ {
			if f := newLayout(t.Field(i).Type, begun); f.hasPointers() {
				l.fields = append(l.fields, field{i, f})
			}
		}
		hasPointers = len(l.fields) > 0
	default:
		hasPointers = false
	}

	if !hasPointers {
		l.kind = reflect.Invalid
	}
	return l
}

// isForeign reports whether a type belongs to the simulator, or to a facility that outlives a
// member.
func isForeign(t reflect.Type) bool {
	path := t.PkgPath()
	return path == "log/slog" || path == "time" || path == "context" || strings.HasSuffix(path, "/impl/journal") ||
		strings.Contains(path, "/impl/internal/fullsim/")
}
