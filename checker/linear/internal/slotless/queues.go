package slotless

import (
	"cmp"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// This file proposes an order for the operations of a queue, or of a bag, which is a queue without
// an order. If each element is unique, a dequeue identifies its enqueue, so no search is needed.
// The scheduler goes through the responses in time. If it gets stuck at one, it proposes the
// operations on the elements in its way as a conflict: a few operations that have no order.
//
// A drain is one call that empties the queue. The history has it as a series of dequeues, its
// steps, which must take effect in order.

// An element is a value that passes through a queue.
type element struct {
	enqueue, dequeue int  // indices of its operations; dequeue is -1 if no operation names it
	called           bool // its enqueue has been called
	isEnqueued       bool // its enqueue has taken effect
	isDequeued       bool // a dequeue has removed it
}

// A queueScheduler orders the operations on an initially empty queue or bag whose elements are
// unique. It enqueues as late as possible and dequeues as early as possible. The result is only a
// candidate: the caller replays the order, or searches the conflict.
type queueScheduler struct {
	layout     datatypes.Layout
	operations []Operation
	elements   []element
	elementOf  []int // by operation; -1 for a dequeue that found the queue empty or has no response
	previous   []int // by operation: the previous step of its drain, or -1
	accesses   []datatypes.Access
	budget     *work.Budget

	done       []bool // by operation
	order      []int
	waiting    []int // elements whose enqueue was called and has not taken effect
	queue      []int // elements in order of arrival; in a bag, it includes some that have left
	size       int   // number of elements present
	ready      []int // called dequeues that have a known result and have not taken effect
	blocked    []int // by operation: the called step of its drain that waits for it, or -1
	unanswered []int // called dequeues without a response that have taken nothing yet
	taken      []int // elements that dequeues without a response have taken
}

// scheduleQueue proposes an order or a conflict. It proposes nothing if an element is enqueued
// twice.
func scheduleQueue(l datatypes.Layout, initial semantics.State, operations []Operation, b *work.Budget) inference {
	n := len(operations)
	q := &queueScheduler{layout: l, operations: operations, elementOf: slices.Repeat([]int{-1}, n),
		previous: slices.Repeat([]int{-1}, n), blocked: slices.Repeat([]int{-1}, n), done: make([]bool, n), budget: b}
	byValue, lastStep := map[string]int{}, map[string]int{}
	for i := range operations {
		a := l.Accesses(operations[i].Input)[0]
		q.accesses = append(q.accesses, a)
		switch a.Verb {
		case "enqueue":
			if _, duplicate := byValue[a.Arguments[0]]; duplicate {
				return inference{}
			}
			q.elementOf[i], byValue[a.Arguments[0]] = len(q.elements), len(q.elements)
			q.elements = append(q.elements, element{enqueue: i, dequeue: -1})
		case "dequeue":
			if last, ok := lastStep[a.Drain]; ok && a.Drain != "" {
				q.previous[i] = last
			}
			lastStep[a.Drain] = i
		default:
			return inference{}
		}
	}

	// Match each dequeue with the element that it names.
	for i, a := range q.accesses {
		o := &operations[i]
		value := o.Output
		switch {
		case a.Verb == "enqueue":
			continue
		case len(a.Arguments) > 0 && (o.Output == "ok" || o.Pending()):
			value = a.Arguments[0]
		case len(a.Arguments) > 0:
			return inference{}
		case o.Pending() || value == optext.Nil:
			continue
		}
		e, known := byValue[value]
		if !known {
			return inference{conflict: q.restrict(nil, i), initial: initial}
		}
		if q.elementOf[i] = e; q.elements[e].dequeue >= 0 || o.Return < operations[q.elements[e].enqueue].Call {
			return inference{conflict: q.restrict([]int{e}, -1), initial: initial}
		}
		q.elements[e].dequeue = i
	}

	stuck := q.schedule()
	if b.Exhausted() {
		return inference{}
	}
	if stuck < 0 {
		return inference{order: q.order}
	}
	return q.conflict(stuck, initial)
}

// schedule applies each operation no later than its response. It returns the first operation for
// which that is impossible, or -1.
func (q *queueScheduler) schedule() (stuck int) {
	called := 0
	for _, i := range answeredInTime(q.operations) {
		for ; called < len(q.operations) && q.operations[called].Call < q.operations[i].Return; called++ {
			q.call(called)
		}
		if q.budget.Exhausted() {
			return i
		}
		q.advance()
		if e := q.elementOf[i]; e >= 0 {
			q.enqueue(e)
		}
		for q.advance(); !q.done[i]; q.advance() {
			if !q.discardHead() {
				return i
			}
		}
	}
	return -1
}

// call notes that an operation has been called, and so may take effect.
func (q *queueScheduler) call(i int) {
	switch e, previous := q.elementOf[i], q.previous[i]; {
	case q.accesses[i].Verb == "enqueue":
		q.elements[e].called = true
		q.waiting = append(q.waiting, e)
	case e < 0 && q.operations[i].Pending():
		q.unanswered = append(q.unanswered, i)
	case previous >= 0 && !q.done[previous]:
		q.blocked[previous] = i
	default:
		q.ready = append(q.ready, i)
	}
}

// scannedPerStep is the number of waiting elements or ready dequeues that one step examines.
const scannedPerStep = 16

// advance applies dequeues until none is possible.
func (q *queueScheduler) advance() {
	for q.budget.Spend(len(q.ready) / scannedPerStep) {
		at := slices.IndexFunc(q.ready, q.possible)
		if at < 0 {
			return
		}
		i := q.ready[at]
		q.ready = slices.Delete(q.ready, at, at+1)
		if e := q.elementOf[i]; e >= 0 {
			q.enqueue(e) // Only in a bag can it still be waiting.
			q.remove(e)
		}
		q.apply(i)
		if next := q.blocked[i]; next >= 0 {
			q.ready = append(q.ready, next)
		}
	}
}

// possible reports whether a ready dequeue would return its recorded result now.
func (q *queueScheduler) possible(i int) bool {
	switch e := q.elementOf[i]; {
	case e < 0:
		return q.size == 0
	case q.layout == datatypes.InBag:
		return q.elements[e].called
	default:
		return q.size > 0 && q.queue[0] == e
	}
}

// discardHead has a dequeue without a response take the oldest element, unless another dequeue
// returns that element. It reports whether it did.
func (q *queueScheduler) discardHead() bool {
	if q.size == 0 || len(q.unanswered) == 0 || q.elements[q.queue[0]].dequeue >= 0 {
		return false
	}
	q.taken = append(q.taken, q.queue[0])
	q.remove(q.queue[0])
	q.apply(q.unanswered[0])
	q.unanswered = q.unanswered[1:]
	return true
}

// enqueue adds an element. In a queue, all waiting elements that leave before it go first.
func (q *queueScheduler) enqueue(e int) {
	if q.elements[e].isEnqueued {
		return
	}
	q.elements[e].isEnqueued = true
	q.budget.Spend(len(q.waiting) / scannedPerStep)
	for _, other := range slices.Clone(q.waiting) {
		if q.layout != datatypes.InBag && q.leavesFirst(other, e) && !q.budget.Exhausted() {
			q.enqueue(other)
		}
	}
	q.waiting = slices.DeleteFunc(q.waiting, func(other int) bool { return other == e })
	q.queue = append(q.queue, e)
	q.size++
	q.apply(q.elements[e].enqueue)
}

// leavesFirst reports whether element a must be dequeued before element b.
func (q *queueScheduler) leavesFirst(a, b int) bool {
	i, j := q.elements[a].dequeue, q.elements[b].dequeue
	if i < 0 || j < 0 {
		return i >= 0
	}
	sameDrain := q.accesses[i].Drain != "" && q.accesses[i].Drain == q.accesses[j].Drain
	isEarlierStep := sameDrain && i < j
	return isEarlierStep || q.operations[i].Return < q.operations[j].Call
}

func (q *queueScheduler) remove(e int) {
	q.elements[e].isDequeued = true
	q.size--
	for len(q.queue) > 0 && q.elements[q.queue[0]].isDequeued {
		q.queue = q.queue[1:]
	}
}

func (q *queueScheduler) apply(i int) {
	q.done[i] = true
	q.order = append(q.order, i)
}

// conflict returns small sets of operations that may prove that the stuck one cannot take effect.
func (q *queueScheduler) conflict(stuck int, initial semantics.State) inference {
	suspects := slices.Clone(q.taken)
	if q.size > 0 {
		suspects = append(suspects, q.queue[0])
	}
	if e := q.elementOf[stuck]; e >= 0 {
		suspects = append(suspects, e)
	}
	found := inference{conflict: q.restrict(suspects, stuck), initial: initial}
	if lost := q.lost(stuck); lost != nil {
		found.smallerConflicts = []inference{{conflict: q.restrict(lost, stuck), initial: initial}}
	}
	return found
}

// lost returns elements that the stuck dequeue should have found and that nobody dequeued, if they
// outnumber the dequeues without a response that could have taken them. The stuck dequeue's own
// element, or -1, ends the list.
func (q *queueScheduler) lost(stuck int) []int {
	deadline, own := q.operations[stuck].Call, q.elementOf[stuck]
	if own >= 0 {
		deadline = q.operations[q.elements[own].enqueue].Call
	}
	var lost []int
	for e, candidate := range q.elements {
		if candidate.dequeue < 0 && q.operations[candidate.enqueue].Return < deadline {
			lost = append(lost, e)
		}
		if len(lost) > len(q.unanswered)+len(q.taken) {
			return append(lost, own)
		}
	}
	return nil
}

// restrict returns the operations on some elements, the dequeues without a response, and one more
// operation unless that is -1. If a history is linearizable, so is this part of it. Steps of drains
// become plain dequeues, because their predecessors may be missing.
func (q *queueScheduler) restrict(elements []int, extra int) []Operation {
	slices.Sort(elements)
	var part []Operation
	for i, o := range q.operations {
		e := q.elementOf[i]
		_, chosen := slices.BinarySearch(elements, e)
		isOfChosen, mayTakeAny := e >= 0 && chosen, e < 0 && o.Pending()
		if i == extra || isOfChosen || mayTakeAny {
			o.Input = strings.TrimSpace(q.accesses[i].Verb + " " + cmp.Or(q.accesses[i].Arguments...))
			part = append(part, o)
		}
	}
	return part
}
