package fullsim

import (
	"cmp"
	"reflect"
	"strings"
	"sync"

	"multipaxos/impl/member"
)

// This file measures all memory that a member retains, by following its pointers. A list of known
// queues would miss the one that nobody has thought of.

// limits are the documented limits of a member, or those of Options.LowLimits.
type limits struct{ backlog, held, pinnedLog, frame int }

func (w *world) limits() limits {
	if w.LowLimits {
		return limits{backlog: 256 << 10, held: 64 << 10, pinnedLog: 512 << 10, frame: 48 << 10}
	}
	return limits{backlog: 32 << 20, held: 64 << 20, pinnedLog: 128 << 20, frame: 256 << 20}
}

// measureEvery is the traffic between two measurements. Only traffic can make memory grow.
const measureEvery = 2 << 20

// checkRetained checks that a member's memory is bounded by its options and the sizes of commands,
// however many there were.
func (w *world) checkRetained(s *server) {
	if w.stats.Bytes < s.measuredAt+measureEvery {
		return
	}
	s.measuredAt = w.stats.Bytes
	retained := sizeOf(s.probe.Root())
	w.stats.Retained = max(w.stats.Retained, retained)
	if bound := w.memoryBound(s); retained > bound {
		w.violate(propertyMemory, "%v retains %d bytes, but needs at most %d. %s", s.node.id, retained, bound,
			w.describe())
	}
}

// memoryBound adds up what docs/guarantees.md allows a member to hold.
func (w *world) memoryBound(s *server) int {
	const (
		fixed        = 256 << 10
		fullBatch    = 32 << 10
		slotOverhead = 256 // in memory, beyond the bytes in the log
	)
	l, nodes := w.limits(), len(w.nodes)
	outputs := w.verboseCommands * verboseOutput
	state := w.State + 200*w.sessions + outputs
	calls := w.peakCalls * (w.largestInput + w.largestQuery + 500)
	batch := min(w.peakCalls*w.largestInput, fullBatch+w.largestInput)

	log := 2 * (2*cmp.Or(w.CheckpointBytes, member.DefaultCheckpointBytes) + l.pinnedLog + state)
	smallest := 30
	if w.Seldom == 1 {
		smallest = min(w.Largest, 5000)
	}
	log += log * slotOverhead / smallest

	// Besides the slots that a checkpoint retains, tables keep removed entries until their chunk is
	// full, and a leader's own proposals are never dropped.
	slots := (16 + 4*32) * min(batch, s.largestBatch)
	// Buffers keep the size of the largest frame or record, up to 4 MiB.
	buffers := (2*nodes + 2) * 2 * min(4<<20, s.largestFrame+calls)
	inbox := min(member.MaxInbox, s.inputBytes) + s.turnBytes
	transfers := (4*nodes + 4) * state
	return fixed + s.recoveredBytes + log + 2*l.backlog + l.held + slots + buffers + inbox + transfers + 2*calls
}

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
	m.seen[address], m.total = size, m.total+size-counted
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
		path == reflect.TypeFor[world]().PkgPath()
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
