package linear

import (
	"cmp"
	"slices"

	"multipaxos/checker/internal/optext"
)

// This file proposes an order for the operations of a grow-only set without a search.

// orderSet orders the operations of a grow-only set to which each element is added once. Reads are
// ordered by size, and each element is added between the last read without it and the first with
// it.
func orderSet(l layout, initial state, operations []Operation) inference {
	var reads []int
	before := initial.(*store).value(l.accesses(operations[0].Input)[0].key).items // the result of the previous read
	// added maps an element to the operation that adds it, or to -1 if it is there initially.
	added := map[string]int{}
	for _, element := range before {
		added[element] = -1
	}
	answers := make([][]string, len(operations))
	for i := range operations {
		o := &operations[i]
		items, isList := optext.Items(o.Output)
		switch a := l.accesses(o.Input)[0]; {
		case a.verb == "read" && isList:
			reads, answers[i] = append(reads, i), items
		case a.verb == "insert":
			if _, twice := added[a.arguments[0]]; twice {
				return inference{}
			}
			added[a.arguments[0]] = i
		default:
			return inference{}
		}
	}
	slices.SortStableFunc(reads, func(i, j int) int { return cmp.Compare(len(answers[i]), len(answers[j])) })
	conflict := func(elements []string, some ...int) inference {
		t := onlyElements(l, initial, operations, added, elements, some)
		for _, e := range elements {
			t.smaller = append(t.smaller, onlyElements(l, initial, operations, added, []string{e}, some))
		}
		return t
	}
	// Equal reads share an even group. The insertions that they are the first to see form the odd
	// group before it.
	of, group := make([]int, len(operations)), 2
	for n, i := range reads {
		saw := answers[i]
		if lost := missing(saw, before); lost != nil { // Each of two reads has an element that the other lacks.
			return conflict(append(lost, missing(before, saw)...), i, reads[max(0, n-1)])
		}
		if len(saw) > len(before) {
			group += 2
		}
		for _, element := range saw {
			by, known := added[element]
			if !known {
				return conflict([]string{element}, i)
			}
			if by >= 0 && of[by] == 0 {
				of[by] = group - 1
			}
		}
		of[i], before = group, saw
	}
	order := make([]int, len(operations))
	for i := range operations {
		order[i] = i
		if of[i] == 0 {
			of[i] = group + 1 // No read saw it.
		}
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(of[i], of[j]) })
	latest := -1 // the operation invoked last among those earlier in the order
	for _, i := range order {
		if latest >= 0 && operations[i].Return < operations[latest].Call {
			some := []int{i, latest}
			for _, read := range reads { // Add a read that separates them.
				if of[read] >= of[latest] && of[read] <= of[i] {
					some = append(some, read)
					break
				}
			}
			var elements []string
			if answers[i] != nil && answers[latest] != nil {
				elements = missing(answers[latest], answers[i])
			}
			for _, j := range []int{i, latest} {
				if a := l.accesses(operations[j].Input)[0]; a.verb == "insert" {
					elements = append(elements, a.arguments[0])
				}
			}
			return conflict(elements, some...)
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

// onlyElements returns some reads, restricted to a few elements, and the operations that add these.
func onlyElements(l layout, initial state, operations []Operation, added map[string]int,
	elements []string, some []int) inference {
	of := func(items []string) string {
		return optext.List(slices.DeleteFunc(slices.Clone(items), func(item string) bool {
			return !slices.Contains(elements, item)
		})...)
	}
	for _, element := range elements {
		if by, known := added[element]; known && by >= 0 {
			some = append(some, by)
		}
	}
	slices.Sort(some)
	t := inference{initial: &store{layout: l, read: map[string][]access{}}}
	t.initial.(*store).first = contentOf(of(initial.(*store).value(l.accesses(operations[0].Input)[0].key).items))
	for _, i := range slices.Compact(some) {
		o := operations[i]
		if items, isList := optext.Items(o.Output); isList {
			o.Output = of(items)
		}
		t.conflict = append(t.conflict, o)
	}
	return t
}
