package linear

import (
	"cmp"
	"fmt"
	"slices"

	"multipaxos/checker/linear/internal/semantics"
)

// A long history is too much for a drawing, and may be too much for a search. An excerpt is a few
// of its operations, with the state before them. This file cuts an excerpt out of a history with
// slots: it replays the earlier slots to get the state, and takes the operations of the slots that
// follow.

// An excerpt is a few operations of a history, and the state before them.
type excerpt struct {
	initial     semantics.State // nil if the state is unknown
	operations  []Operation
	first, last uint64 // the slots, or 0 if the operations were not chosen by their slots
}

func (e excerpt) String() string { return fmt.Sprintf("slots %d-%d", e.first, e.last) }

// include adds an operation, unless the excerpt has it.
func (e *excerpt) include(o Operation) {
	if !slices.ContainsFunc(e.operations, o.isSameCall) {
		e.operations = append(slices.Clone(e.operations), o) // A report may share the slice.
		slices.SortFunc(e.operations, byCall)
	}
}

// bounds returns the index in the history of the excerpt's first call, and the index after its last
// event.
func (e excerpt) bounds() (first, last int64) {
	first = Infinity
	for i := range e.operations {
		o := &e.operations[i]
		first = min(first, o.Call)
		last = max(last, o.Call+1)
		if !o.Pending() {
			last = max(last, o.Return+1)
		}
	}
	return min(first, last), last
}

// around returns an excerpt of the executed slots: up to before of them below the slot number, and
// up to after of them from that slot on. It also includes the operation required, unless that is
// nil.
func (p *parsedHistory) around(number uint64, before, after int, required *Operation) excerpt {
	log, machine := p.executed(), p.initial()
	middle, _ := slices.BinarySearchFunc(log, number, func(s logEntry, number uint64) int {
		return cmp.Compare(s.number, number)
	})
	start, end := max(0, middle-before), min(len(log), middle+after)
	for _, s := range log[:start] {
		machine.Apply(s.input)
	}
	return p.excerptOf(machine, log[start:end], newSessions(p.operations), required)
}

// excerptOf returns the operations that some slots execute, and required if it is not nil.
func (p *parsedHistory) excerptOf(initial semantics.State, slots []logEntry, sessions sessions,
	required *Operation) excerpt {
	e := excerpt{initial: initial}
	for _, s := range slots {
		if o := sessions[s.client].find(p.operations, s.seq); o != nil {
			e.operations = append(e.operations, *o)
		}
	}
	slices.SortFunc(e.operations, byCall)
	if required != nil {
		e.include(*required)
	}
	if len(slots) > 0 {
		e.first, e.last = slots[0].number, slots[len(slots)-1].number
	}
	return e
}
