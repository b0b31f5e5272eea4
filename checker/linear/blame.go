package linear

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

// When Porcupine finds no order, its page shows the longest partial order, and marks the operations
// that cannot follow it. If two responses contradict each other, either could get that mark. But
// the report blames one of them, and the mark must agree with the headline. So this file rearranges
// Porcupine's partial orders before they are drawn.

// blamedOperations returns the operations of the counterexample: the wrong one, and the one it
// contradicts.
func (r *Report) blamedOperations() (operations []Operation) {
	bad := r.Counterexample
	if bad == nil || bad.Event < 0 { // History.Search may blame something that has no event.
		return nil
	}
	for _, o := range []*Operation{bad.Operation, bad.Other} {
		if o != nil {
			operations = append(operations, *o)
		}
	}
	return operations
}

// blames reports whether o is the operation that the report calls wrong.
func (r *Report) blames(o porcupine.Operation) bool {
	bad := r.Counterexample
	return bad != nil && bad.Operation != nil && bad.Operation.Call == o.Metadata.(*Operation).Call
}

// markBlamed makes Porcupine mark the blamed operation. In each partition (the operations on one
// key), the order that is drawn first must end before that operation. Porcupine has no way to set
// the orders, but PartialLinearizations shares its memory with info.
func (r *Report) markBlamed(info *porcupine.LinearizationInfo, parts [][]porcupine.Operation) {
	orders := info.PartialLinearizations()
	for i, part := range parts {
		orders[i] = blameFirst(orders[i], slices.IndexFunc(part, r.blames), len(part))
	}
}

// blameFirst arranges the partial orders of n operations so that the first ends before the blamed
// operation. An order lists indices of operations.
func blameFirst(orders [][]int, blamed, n int) [][]int {
	if len(orders) == 0 || len(orders[0]) == n {
		return orders // the responses alone may be linearizable, although the slots are wrong
	}
	beforeBlamed := func(order []int) []int {
		if i := slices.Index(order, blamed); i >= 0 {
			return order[:i]
		}
		return order
	}
	slices.SortFunc(orders, slices.Compare) // Porcupine lists them in random order
	longerFirst := func(a, b []int) int { return len(b) - len(a) }
	first := beforeBlamed(slices.MinFunc(orders, func(a, b []int) int {
		return longerFirst(beforeBlamed(a), beforeBlamed(b))
	}))

	// Remove the longer orders, because Porcupine would draw the longest one first.
	orders = slices.DeleteFunc(orders, func(o []int) bool { return len(o) > len(first) || slices.Equal(o, first) })
	slices.SortStableFunc(orders, longerFirst)
	return slices.Insert(orders, 0, first)
}
