package sim

import (
	"cmp"
	"slices"
	"time"
)

// This file has the form that the queue of pending events takes during a probe, the check of
// progress: queue.list is then a binary heap of keys. A key has an event's due time, and its index
// in queue.events. In a probe the network has fixed delays, so thousands of events may be due at
// once. The queue's other forms, a timing wheel and a sorted list, would take quadratic time for
// them. Package container/heap would allocate for each event.

// resetAsHeap empties the queue, and keeps its memory.
func (q *queue) resetAsHeap() {
	q.events, q.keys, q.free, q.list, q.isHeap = q.events[:0], q.keys[:0], q.free[:0], q.list[:0], true
}

// sortHeap turns the heap into a sorted queue.
func (q *queue) sortHeap() {
	slices.SortFunc(q.list, func(a, b key) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.order, b.order))
	})
	q.isHeap = false
}

// pushHeap adds a key to the heap.
func (q *queue) pushHeap(k key) {
	q.list = append(q.list, k)
	q.raise(len(q.list)-1, k)
}

// raise stores k at the free place i of the heap, or above it.
func (q *queue) raise(i int, k key) {
	for ; i > 0 && k.before(&q.list[(i-1)/2]); i = (i - 1) / 2 {
		q.list[i] = q.list[(i-1)/2]
	}
	q.list[i] = k
}

// popHeap moves the earliest event to e, and returns its due time. That frees the root of the heap,
// and the last key needs a new place. That key usually belongs near the bottom, so popHeap first
// moves the free place all the way down, and then raises the key from there.
func (q *queue) popHeap(e *event) (at time.Duration) {
	h, n := q.list, len(q.list)-1
	first, last, i := h[0], h[n], 0
	for child := 1; child < n; child = 2*i + 1 {
		child += h[child+1].precedence(&h[child]) // adds 1 if the right child is earlier
		h[i], i = h[child], child
	}
	if i < n { // otherwise the last key has moved up already
		q.raise(i, last)
	}
	q.list = h[:n]

	*e = q.events[first.index]
	q.release(first.index)
	return first.at
}
