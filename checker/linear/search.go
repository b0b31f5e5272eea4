package linear

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

// This file runs Porcupine on a history, or on a window of its slots. It also has BruteForce, a
// plain search for very short histories.

// A call is an operation as Porcupine's input.
type call struct {
	*Operation
	key      string
	readOnly bool
	effort   *effort // remaining budget of its partition
}

// Porcupine searches for an order of all operations, which need not be that of the slots. The
// history must be valid. Unknown means that the search took all steps that options.Timeout allows.
func Porcupine(h *History, options Options) Verdict {
	return parse(h).porcupine(options)
}

func (p *parsed) porcupine(options Options) Verdict {
	if p.Search != nil {
		return Unknown
	}
	operations := p.operationsToOrder(options)
	searchAmong := func(operations []Operation) Verdict {
		return search(p.Machine, p.initial(), operations, options.timeout(), options.budget)
	}

	// A pending operation fits anywhere, so each one doubles the search. With a response, it fits in
	// few places. Any order that explains those responses is also one of the original operations,
	// so the log is only a hint: if it is wrong, the full search decides.
	if completed := p.completeFromLog(operations, options); completed != nil && searchAmong(completed) == Linearizable {
		return Linearizable
	}
	return searchAmong(operations)
}

// completeFromLog returns a copy in which pending operations return last, with the responses that
// the log gives them. It returns nil if there are none, or if the log may not be used.
func (p *parsed) completeFromLog(operations []Operation, options Options) []Operation {
	usesLog := len(p.log) > 0 && !options.KeepPending
	if !usesLog || !slices.ContainsFunc(operations, func(o Operation) bool { return o.Pending() }) {
		return nil
	}
	operations = slices.Clone(operations)
	sessions := newSessions(operations)
	machine := p.initial()
	for _, s := range p.executed() {
		output := machine.Apply(s.input)
		// A pending read stays pending, so that the search leaves it out.
		if o := sessions[s.client].find(operations, s.seq); o != nil && o.Pending() && !o.readOnly(p.Machine) {
			o.Slot = s.number
			o.Output = output
			o.Return = int64(len(p.Events))
		}
	}
	return operations
}

// search runs Porcupine on each partition. A violation in any of them is a violation.
func search(machine string, initial state, operations []Operation, allowed time.Duration, b *budget) Verdict {
	parts := partition(porcupineOperations(machine, operations))
	verdicts := make([]Verdict, len(parts))
	var violated atomic.Bool
	inParallel(len(parts), func(i int) {
		if violated.Load() {
			return
		}
		if verdicts[i] = searchPart(initial, parts[i], allowed, b); verdicts[i] == Violation {
			violated.Store(true)
		}
	})
	switch {
	case violated.Load():
		return Violation
	case slices.Contains(verdicts, Unknown):
		return Unknown
	}
	return Linearizable
}

// searchPart runs Porcupine on one partition. When the budget is spent, the model rejects every
// step, so Porcupine backtracks to the start and returns.
func searchPart(initial state, operations []porcupine.Operation, allowed time.Duration, b *budget) Verdict {
	left := limit(operations, allowed, b)
	switch m := model(initial); {
	case porcupine.CheckOperations(m, operations):
		return Linearizable
	case left.exhausted():
		return Unknown
	}
	return Violation
}

// limit gives the operations of a partition a shared effort.
func limit(operations []porcupine.Operation, allowed time.Duration, b *budget) *effort {
	left := b.effort(stepsIn(allowed))
	for i := range operations {
		operations[i].Input.(*call).effort = left
	}
	return left
}

// porcupineOperations leaves out pending reads, which fit any order, unless they are among kept.
func porcupineOperations(machine string, operations []Operation, kept ...Operation) []porcupine.Operation {
	rows := map[uint64]int{} // by client: its row in the visualization
	var converted []porcupine.Operation
	for i := range operations {
		o := &operations[i]
		c := &call{Operation: o, key: partitionKey(machine, o.Input), readOnly: o.readOnly(machine)}
		if o.Pending() && c.readOnly && !slices.ContainsFunc(kept, o.isSameCall) {
			continue
		}
		row, known := rows[o.Client]
		if !known {
			row = len(rows)
			rows[o.Client] = row
		}
		converted = append(converted, porcupine.Operation{ClientId: row, Input: c, Call: o.Call,
			Return: o.Return, Metadata: o})
	}
	return converted
}

// model returns the porcupine model for a state. Its state nil is the initial state, since
// partitions of a store start from different parts of it.
func model(initial state) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return nil },
		Step: func(current, input, _ any) (bool, any) {
			s, _ := current.(state)
			return step(initial, s, input.(*call))
		},
		Equal: func(a, b any) bool { return a.(state).equal(b.(state)) },
		Hash:  func(s any) uint64 { return s.(state).hash() },

		DescribeState: func(s any) string { return html.EscapeString(describeState(s.(state))) },
	}
}

// stepCost is the cost of a porcupine step in units of effort: porcupine copies and stores states.
// A state with several keys costs that much for each.
const stepCost = 4

func step(initial, s state, c *call) (bool, any) {
	if !c.effort.spend(stepCost*max(1, tableSize(s))) || !c.effort.budget.spend(transitionCost+copyCost(s)) {
		return false, s
	}
	if s == nil {
		s = initial.only(c.key)
	}
	if m, ok := s.(*modelState); ok {
		return m.step(c.Operation)
	}
	if !c.readOnly {
		s = s.clone()
	}
	output := respond(s, c.Operation, c.readOnly)
	return c.Pending() || output == c.Output, s
}

func partition(operations []porcupine.Operation) [][]porcupine.Operation {
	_, parts := group(operations, func(i int) string { return operations[i].Input.(*call).key })
	return parts
}

// group puts items with the same key together, in the order in which the keys occur.
func group[T any](items []T, keyOf func(i int) string) (keys []string, groups [][]T) {
	index, groupOf := map[string]int{}, make([]int, len(items))
	var sizes []int
	for i := range items {
		key := keyOf(i)
		at, known := index[key]
		if !known {
			at = len(keys)
			index[key] = at
			keys, sizes = append(keys, key), append(sizes, 0)
		}
		groupOf[i] = at
		sizes[at]++
	}
	if len(keys) == 1 {
		return keys, [][]T{items}
	}
	groups = make([][]T, len(keys))
	for at, size := range sizes {
		groups[at] = make([]T, 0, size)
	}
	for i, at := range groupOf {
		groups[at] = append(groups[at], items[i])
	}
	return keys, groups
}

// MaxBruteForce bounds the length of histories for BruteForce, in operations.
const MaxBruteForce = 8

// BruteForce tries every order that respects real time. Histories of more than MaxBruteForce
// operations are Unknown.
func BruteForce(h *History, options Options) Verdict {
	return parse(h).bruteForce(options)
}

func (p *parsed) bruteForce(options Options) Verdict {
	operations := p.operationsToOrder(options)
	if len(operations) > MaxBruteForce || p.Search != nil {
		return Unknown
	}
	reads := make([]bool, len(operations))
	for i := range operations {
		reads[i] = operations[i].readOnly(p.Machine)
	}
	switch {
	case someOrder(p.initial(), operations, reads, make([]bool, len(operations)), options.budget):
		return Linearizable
	case options.budget.exhausted():
		return Unknown
	}
	return Violation
}

// someOrder tries each operation that may come next. Pending operations need not take effect. A
// read needs no copy of the state, which is the largest cost.
func someOrder(s state, operations []Operation, reads, placed []bool, b *budget) bool {
	if !b.spend(len(operations) * copyCost(s)) {
		return false
	}
	done := true
	for i := range operations {
		o := &operations[i]
		if placed[i] {
			continue
		}
		done = done && o.Pending()
		if mustWait(o, operations, placed) {
			continue
		}
		next := s
		if !reads[i] {
			next = s.clone()
		}
		if output := respond(next, o, reads[i]); !o.Pending() && output != o.Output {
			continue
		}
		placed[i] = true
		found := someOrder(next, operations, reads, placed, b)
		placed[i] = false
		if found {
			return true
		}
	}
	return done
}

// mustWait reports whether an operation that returned before o was invoked is not yet linearized.
func mustWait(o *Operation, operations []Operation, placed []bool) bool {
	for i := range operations {
		if !placed[i] && operations[i].Return < o.Call {
			return true
		}
	}
	return false
}

// window is a range of executed slots, and the state before it.
type window struct {
	initial     state
	operations  []Operation
	first, last uint64 // slots
}

func (w window) String() string { return fmt.Sprintf("slots %d-%d", w.first, w.last) }

// include adds an operation, unless the window has it.
func (w *window) include(o Operation) {
	if !slices.ContainsFunc(w.operations, o.isSameCall) {
		w.operations = append(slices.Clone(w.operations), o) // A report may share the slice.
		slices.SortFunc(w.operations, byCall)
	}
}

func (o *Operation) isSameCall(other Operation) bool { return o.Call == other.Call }

func byCall(a, b Operation) int { return cmp.Compare(a.Call, b.Call) }

// window returns the operations that some slots execute, and the given one if it is not nil.
func (p *parsed) window(initial state, slots []slot, sessions sessions, must *Operation) window {
	w := window{initial: initial}
	for _, s := range slots {
		if o := sessions[s.client].find(p.operations, s.seq); o != nil {
			w.operations = append(w.operations, *o)
		}
	}
	slices.SortFunc(w.operations, byCall)
	if must != nil {
		w.include(*must)
	}
	if len(slots) > 0 {
		w.first, w.last = slots[0].number, slots[len(slots)-1].number
	}
	return w
}

// around returns the window of up to before+after slots around a slot. It always includes the given
// operation.
func (p *parsed) around(number uint64, before, after int, must *Operation) window {
	log, machine := p.executed(), p.initial()
	middle, _ := slices.BinarySearchFunc(log, number, func(s slot, number uint64) int {
		return cmp.Compare(s.number, number)
	})
	start, end := max(0, middle-before), min(len(log), middle+after)
	for _, s := range log[:start] {
		machine.Apply(s.input)
	}
	return p.window(machine, log[start:end], newSessions(p.operations), must)
}
