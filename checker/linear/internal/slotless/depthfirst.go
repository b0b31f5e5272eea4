package slotless

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// This file finds an order for a history with many refusals. A refusal is a write whose response
// says that it changed nothing, such as a failed compare-and-set. It fits nearly every state, so
// each open refusal doubles the work of the other searches.

// A depthFirst builds an order from its beginning, and backtracks. It places reads and refusals as
// soon as they fit, and branches only on writes. It skips some uses of operations without a
// response, so it can find an order, but never prove a violation.
type depthFirst struct {
	*justInTime        // not run; lends its operations, their tables, and its cache of transitions
	answered    []int  // the operations with a response, sorted by its time
	order       []int  // the operations that are placed so far
	placed      []bool // by operation: whether it is in the order

	// The operations that are not placed form a doubly linked ring, in order of invocation. Its
	// head has the index len(operations).
	previous, following []int

	tokens  []uint64 // a random number for each operation, or 0 if it has no response
	hash    uint64   // identifies the set of placed operations: the XOR of their tokens
	visited map[visit]bool
}

// A visit identifies a point of the search: the placed operations, and the state after them.
type visit struct {
	hash  uint64
	state int32
}

// maxDepthFirst is the number of operations up to which the stack and the tables stay small.
const maxDepthFirst = 1 << 19

// findOrderDepthFirst returns an order that may explain the operations, or nil.
func findOrderDepthFirst(model *semantics.Model, initial semantics.State, operations []Operation,
	left *work.Allowance) []int {
	n, random := len(operations), rand.NewPCG(1, 1)
	d := &depthFirst{justInTime: newJustInTime(model, initial, operations, left), answered: answeredInTime(operations),
		placed: make([]bool, n), previous: make([]int, n+1), following: make([]int, n+1), tokens: make([]uint64, n),
		visited: map[visit]bool{}}
	for i := range n + 1 {
		d.previous[i], d.following[i] = (i+n)%(n+1), (i+1)%(n+1)
	}
	for _, o := range d.answered {
		d.tokens[o] = random.Uint64()
	}
	if !d.extend(0, 0) {
		return nil
	}
	return d.order
}

// extend completes the order from a state, given by its number, and reports whether it could. All
// operations before answered[due] are placed.
func (d *depthFirst) extend(state int32, due int) bool {
	// Go through the operations that may come next. The blocked ones would get a wrong response
	// now.
	var writes, blocked []int
	for o := d.following[len(d.operations)]; ; o = d.following[o] {
		for due < len(d.answered) && d.placed[d.answered[due]] {
			due++
		}
		if due == len(d.answered) {
			return true
		}
		if o == len(d.operations) || d.operations[o].Call > d.operations[d.answered[due]].Return {
			break
		}
		switch {
		case !d.operations[o].Pending() && !d.fits(state, o):
			blocked = append(blocked, o)
		case d.changesNothing[o]:
			d.place(o)
		default:
			writes = append(writes, o)
		}
	}

	here, length := visit{d.hash, state}, len(d.order)
	if !d.allowance.Spend(work.TransitionCost+len(writes)) || d.visited[here] {
		return false
	}
	d.visited[here] = true

	slices.SortStableFunc(writes, func(a, b int) int {
		return cmp.Compare(d.operations[a].Return, d.operations[b].Return)
	})
	for _, o := range writes {
		isFull := d.automaton.bytes > maxStateBytes || len(d.visited)+len(d.automaton.transitions) > 8*maxDepthFirst
		if isFull || d.allowance.Exhausted() {
			return false
		}
		next, _ := d.automaton.step(state, d.inputs[o])
		// A write without a response is tried only if it unblocks an operation.
		unblocks := func(b int) bool { return d.fits(next, b) }
		if d.operations[o].Pending() && (next == state || !slices.ContainsFunc(blocked, unblocks)) {
			continue
		}
		d.place(o)
		if d.extend(next, due) {
			return true
		}
		d.truncate(length)
	}
	return false
}

// fits reports whether a state gives the response of an operation.
func (d *depthFirst) fits(state int32, o int) bool {
	d.allowance.Spend(1)
	_, output := d.automaton.step(state, d.inputs[o])
	return output == d.operations[o].Output
}

// place appends an operation to the order. It keeps its own links, so that truncate can put it
// back.
func (d *depthFirst) place(o int) {
	d.following[d.previous[o]], d.previous[d.following[o]] = d.following[o], d.previous[o]
	d.order, d.placed[o] = append(d.order, o), true
	d.hash ^= d.tokens[o]
}

// truncate takes back the operations after the first length.
func (d *depthFirst) truncate(length int) {
	for _, o := range slices.Backward(d.order[length:]) {
		d.following[d.previous[o]], d.previous[d.following[o]] = o, o
		d.placed[o] = false
		d.hash ^= d.tokens[o]
	}
	d.order = d.order[:length]
}
