package slotless

import (
	"cmp"
	"slices"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
)

// This file proposes an order for the operations of a set that only grows. Each read shows all
// elements so far, so the reads can be sorted by size, and no search is needed. If that order
// contradicts real time, or an element has vanished, the file proposes a conflict: a few operations
// that have no order. The reads in a conflict keep only the elements that matter, so that it needs
// few insertions.

// orderSet orders the operations of a grow-only set to which each element is added once. Reads are
// ordered by size, and each element is added between the last read without it and the first with
// it.
func orderSet(layout datatypes.Layout, initial semantics.State, operations []Operation) inference {
	var reads []int
	key := layout.Accesses(operations[0].Input)[0].Key
	previousRead := initial.(*datatypes.Store).Value(key).Items // the result of the previous read
	// addedBy maps an element to the operation that adds it, or to -1 if it is there initially.
	addedBy := map[string]int{}
	for _, element := range previousRead {
		addedBy[element] = -1
	}
	answers := make([][]string, len(operations))
	for i := range operations {
		o := &operations[i]
		items, isList := optext.Items(o.Output)
		switch a := layout.Accesses(o.Input)[0]; {
		case a.Verb == "read" && isList:
			reads, answers[i] = append(reads, i), items
		case a.Verb == "insert":
			if _, twice := addedBy[a.Arguments[0]]; twice {
				return inference{}
			}
			addedBy[a.Arguments[0]] = i
		default:
			return inference{}
		}
	}
	slices.SortStableFunc(reads, func(i, j int) int { return cmp.Compare(len(answers[i]), len(answers[j])) })

	conflict := func(elements []string, witnesses ...int) inference {
		found := onlyElements(layout, initial, operations, addedBy, elements, witnesses)
		for _, e := range elements {
			single := onlyElements(layout, initial, operations, addedBy, []string{e}, witnesses)
			found.smallerConflicts = append(found.smallerConflicts, single)
		}
		return found
	}

	// Operations are sorted by rank. Equal reads share an even rank, and the insertions that those
	// reads are the first to see have the odd rank before it.
	rankOf, rank := make([]int, len(operations)), 2
	for n, i := range reads {
		saw := answers[i]
		if lost := missing(saw, previousRead); lost != nil { // Each of two reads has an element that the other lacks.
			return conflict(append(lost, missing(previousRead, saw)...), i, reads[max(0, n-1)])
		}
		if len(saw) > len(previousRead) {
			rank += 2
		}
		for _, element := range saw {
			by, known := addedBy[element]
			if !known {
				return conflict([]string{element}, i)
			}
			if by >= 0 && rankOf[by] == 0 {
				rankOf[by] = rank - 1
			}
		}
		rankOf[i], previousRead = rank, saw
	}

	order := make([]int, len(operations))
	for i := range operations {
		order[i] = i
		if rankOf[i] == 0 {
			rankOf[i] = rank + 1 // No read saw it.
		}
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(rankOf[i], rankOf[j]) })

	// Check that order against real time.
	latest := -1 // the operation invoked last among those earlier in the order
	for _, i := range order {
		if latest >= 0 && operations[i].Return < operations[latest].Call {
			witnesses := []int{i, latest}
			for _, read := range reads { // Add a read that separates them.
				if rankOf[read] >= rankOf[latest] && rankOf[read] <= rankOf[i] {
					witnesses = append(witnesses, read)
					break
				}
			}
			var elements []string
			if answers[i] != nil && answers[latest] != nil {
				elements = missing(answers[latest], answers[i])
			}
			for _, j := range []int{i, latest} {
				if a := layout.Accesses(operations[j].Input)[0]; a.Verb == "insert" {
					elements = append(elements, a.Arguments[0])
				}
			}
			return conflict(elements, witnesses...)
		}
		if latest < 0 || operations[i].Call > operations[latest].Call {
			latest = i
		}
	}
	return inference{order: order}
}

// missing returns the first element that is only in the second sorted list, if any.
func missing(without, with []string) []string {
	for _, element := range with {
		if _, has := slices.BinarySearch(without, element); !has {
			return []string{element}
		}
	}
	return nil
}

// onlyElements returns a conflict of the operations with the indices in witnesses, and of those
// that add the elements. Its reads and its initial state keep only those elements.
func onlyElements(layout datatypes.Layout, initial semantics.State, operations []Operation, addedBy map[string]int,
	elements []string, witnesses []int) inference {
	restricted := func(items []string) string {
		return optext.List(slices.DeleteFunc(slices.Clone(items), func(item string) bool {
			return !slices.Contains(elements, item)
		})...)
	}
	for _, element := range elements {
		if by, known := addedBy[element]; known && by >= 0 {
			witnesses = append(witnesses, by)
		}
	}
	slices.Sort(witnesses)
	before := initial.(*datatypes.Store).Value(layout.Accesses(operations[0].Input)[0].Key).Items
	found := inference{initial: datatypes.NewStore(layout, datatypes.ParseValue(restricted(before)))}
	for _, i := range slices.Compact(witnesses) {
		o := operations[i]
		if items, isList := optext.Items(o.Output); isList {
			o.Output = restricted(items)
		}
		found.conflict = append(found.conflict, o)
	}
	return found
}
