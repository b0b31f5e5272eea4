package slotless

import (
	"cmp"
	"maps"
	"slices"

	"multipaxos/checker/linear/internal/semantics"
)

// This file orders the operations of a register without a search. If each write has a unique value,
// every read identifies its write, and must come before the next write. So a write and the reads of
// its value, which together are called a family, are adjacent in every linearization, and only the
// families remain to be ordered (Gibbons and Korach, Testing shared memories, 1997).

// A family is a write and the reads of its value. Its members are indices of operations.
type family struct {
	write                 int   // -1 for the initial value
	members               []int // the write and the reads, in order of invocation
	first, last           int   // the member that returned first, and the one called last; or -1
	firstReturn, lastCall int64 // their times; -1 for the family of the initial value
	position              int64 // the time at which the write takes effect
	version               int64 // orders the writes at one position
}

// orderFamilies orders a register's operations family by family. It requires plain reads and
// writes, and a unique value for each write. If it finds no order, it proposes a conflict: a few
// operations that have none.
func orderFamilies(model *semantics.Model, initial semantics.State, operations []Operation) inference {
	families, impossible := groupFamilies(model, initial, operations)
	if impossible != nil {
		return inference{conflict: impossible, initial: initial}
	}
	if families == nil {
		return inference{}
	}
	for _, f := range families {
		f.position = min(f.lastCall, f.firstReturn)
	}
	a, b := overlap(families)
	if a == nil {
		a, b = followVersions(families, recordedVersions(initial, operations))
	}
	if a != nil {
		var witnesses []int
		for _, f := range []*family{a, b} {
			witnesses = append(witnesses, f.first, f.last, f.write)
		}
		slices.Sort(witnesses)
		var conflict []Operation
		for _, i := range slices.Compact(witnesses) {
			if i >= 0 {
				conflict = append(conflict, operations[i])
			}
		}
		return inference{conflict: conflict, initial: initial}
	}
	slices.SortFunc(families, func(a, b *family) int {
		return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.version, b.version))
	})
	order := make([]int, 0, len(operations))
	for _, f := range families {
		if f.write >= 0 && f.firstReturn != Never { // Without a response or a reader, it need not happen.
			order = append(order, f.write)
		}
		for _, i := range f.members {
			if i != f.write {
				order = append(order, i)
			}
		}
	}
	return inference{order: order}
}

// groupFamilies groups operations by value. If a read returns a value that has not been written
// yet, it returns that conflict instead.
func groupFamilies(model *semantics.Model, initial semantics.State,
	operations []Operation) (all []*family, impossible []Operation) {
	byValue := map[string]*family{}
	for i := range operations {
		o := &operations[i]
		if model.ReadOnly(o.Input) { // Applying any read yields the initial value.
			if seen := model.ValueAccesses(o.Input, initial.Apply(o.Input), true); len(seen) == 1 {
				byValue[seen[0].Value] = &family{write: -1, first: -1, last: -1, firstReturn: -1, lastCall: -1}
			}
			break
		}
	}
	all = slices.Collect(maps.Values(byValue))
	for i := range operations {
		o := &operations[i]
		accesses := model.ValueAccesses(o.Input, o.Output, !o.Pending())
		if len(accesses) != 1 || accesses[0].DependsOnOldValue() {
			return nil, nil
		}
		f := byValue[accesses[0].Value]
		if f == nil {
			f = &family{write: -1, firstReturn: Never, lastCall: -1, first: i, last: i}
			byValue[accesses[0].Value] = f
			all = append(all, f)
		}
		if accesses[0].Kind == semantics.WriteAccess {
			if f.write >= 0 || f.firstReturn < 0 { // The value is written twice, or is the initial one.
				return nil, nil
			}
			f.write = i
		}
		f.members = append(f.members, i)
		if o.Return < f.firstReturn {
			f.first, f.firstReturn = i, o.Return
		}
		if o.Call > f.lastCall {
			f.last, f.lastCall = i, o.Call
		}
	}
	for _, f := range all {
		if f.write < 0 && f.firstReturn >= 0 {
			return nil, []Operation{operations[f.first]}
		}
		if f.write >= 0 && f.firstReturn < operations[f.write].Call {
			return nil, []Operation{operations[f.first], operations[f.write]}
		}
	}
	return all, nil
}

// overlap finds two families that would each have to precede the other. A family begins at its
// lastCall and ends at its firstReturn, and must precede those that begin after its end.
func overlap(families []*family) (a, b *family) {
	ends, begins := slices.Clone(families), slices.Clone(families)
	slices.SortFunc(ends, func(a, b *family) int { return cmp.Compare(a.firstReturn, b.firstReturn) })
	slices.SortFunc(begins, func(a, b *family) int { return cmp.Compare(a.lastCall, b.lastCall) })
	var latest, next *family // the two latest to begin among those that must precede b
	for _, b := range begins {
		for ; len(ends) > 0 && ends[0].firstReturn < b.lastCall; ends = ends[1:] {
			if a := ends[0]; latest == nil || a.lastCall > latest.lastCall {
				latest, next = a, latest
			} else if next == nil || a.lastCall > next.lastCall {
				next = a
			}
		}
		a := latest
		if a == b {
			a = next
		}
		if a != nil && b.firstReturn < a.lastCall {
			return a, b
		}
	}
	return nil, nil
}
