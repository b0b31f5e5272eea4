package etcdcheck

import (
	"iter"

	"multipaxos/checker/linear"
)

// A timeline lists the calls and responses of the completed operations that have not taken effect,
// in real-time order. It is a circular list, indexed by the position of each event in the history.
// The last node is its head.
type timeline []node

type node struct {
	operation      *Operation
	previous, next int64
	removed        bool
}

func newTimeline(operations []*Operation) timeline {
	var events int64
	for _, o := range operations {
		if o.Response != nil {
			events = max(events, o.recorded.Return+1)
		}
	}
	t := make(timeline, events+1)
	for _, o := range operations {
		if o.Response != nil {
			t[o.recorded.Call].operation, t[o.recorded.Return].operation = o, o
		}
	}
	last := t.head()
	for i := range int64(len(t)) {
		if t[i].operation != nil || i == t.head() {
			t[last].next, t[i].previous, last = i, last, i
		}
	}
	return t
}

func (t timeline) head() int64 { return int64(len(t)) - 1 }
func (t timeline) empty() bool { return t[t.head()].next == t.head() }

// open iterates over the operations that may take effect next: those that were called before the
// first response. The caller may remove the current one, which may open more.
func (t timeline) open() iter.Seq[*Operation] {
	return func(yield func(*Operation) bool) {
		for kept := t.head(); ; {
			i := t[kept].next
			o := t[i].operation
			if o == nil || o.recorded.Call != i || !yield(o) {
				return
			}
			if t[kept].next == i {
				kept = i
			}
		}
	}
}

// due returns the operation with the first response, or nil.
func (t timeline) due() (first *Operation) {
	for o := range t.open() {
		if first == nil || o.recorded.Return < first.recorded.Return {
			first = o
		}
	}
	return first
}

// deadline returns the position of the first response. No later call can take effect yet.
func (t timeline) deadline() int64 {
	if o := t.due(); o != nil {
		return o.recorded.Return
	}
	return linear.Infinity
}

func (t timeline) remove(o *Operation) {
	for _, i := range []int64{o.recorded.Call, o.recorded.Return} {
		t[t[i].previous].next, t[t[i].next].previous = t[i].next, t[i].previous
		t[i].removed = true
	}
}

// restore undoes the latest remove.
func (t timeline) restore(o *Operation) {
	for _, i := range []int64{o.recorded.Return, o.recorded.Call} {
		t[t[i].previous].next, t[t[i].next].previous = i, i
		t[i].removed = false
	}
}

// contains reports whether an operation has not been removed.
func (t timeline) contains(o *Operation) bool { return !t[o.recorded.Call].removed }
