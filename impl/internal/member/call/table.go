package call

import (
	"cmp"
	"slices"

	"multipaxos/impl/internal/member/base"
)

// Table holds pending commands, by ascending request ID.
//
// Invariant: the first entry is pending, and so are at least half of all entries. Its size
// therefore follows the number of commands, however long one of them waits.
type Table struct {
	entries []callEntry
	pending base.Usage
}

type callEntry struct {
	id   uint64
	call *Call // nil once it is over
}

func (t *Table) search(id uint64) (i int, found bool) {
	// Commands mostly come and go in the order of their IDs.
	switch n := len(t.entries); {
	case n == 0 || id > t.entries[n-1].id:
		return n, false
	case id == t.entries[0].id:
		return 0, true
	}
	return slices.BinarySearchFunc(t.entries, id, func(e callEntry, id uint64) int { return cmp.Compare(e.id, id) })
}

// Add makes c Queued. No call with its ID may be pending.
func (t *Table) Add(c *Call) {
	i, found := t.search(c.ID)
	if !found {
		t.entries = slices.Insert(t.entries, i, callEntry{id: c.ID})
	}
	t.entries[i].call = c
	t.pending.Add(c.Size())
	c.Stage = Queued
}

// Get returns the pending call with the given ID, or nil.
func (t *Table) Get(id uint64) *Call {
	if i, found := t.search(id); found {
		return t.entries[i].call
	}
	return nil
}

// LowestID requires a pending call.
func (t *Table) LowestID() uint64 { return t.entries[0].id }

// DropInput releases the input of a pending call.
func (t *Table) DropInput(c *Call) {
	t.pending.Bytes -= c.Size()
	c.Command.Input = ""
}

// Usage returns the number and size of the pending calls.
func (t *Table) Usage() base.Usage { return t.pending }

// All returns the pending calls in a new slice.
func (t *Table) All() (calls []*Call) {
	for _, e := range t.entries {
		if e.call != nil {
			calls = append(calls, e.call)
		}
	}
	return calls
}

// Remove ends c and reports whether it was pending.
func (t *Table) Remove(c *Call) bool {
	if !c.IsPending() {
		return false
	}
	i, _ := t.search(c.ID)
	t.entries[i].call = nil
	t.pending.Remove(c.Size())
	c.Stage = Ended

	for len(t.entries) > 0 && t.entries[0].call == nil {
		t.entries = t.entries[1:]
	}
	if len(t.entries) > 2*t.pending.Calls {
		t.entries = slices.DeleteFunc(t.entries, func(e callEntry) bool { return e.call == nil })
	}
	return true
}
