package slotless

import (
	"maps"
	"slices"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
	"multipaxos/internal/ddmin"
)

// This file removes operations from a history that is not linearizable, until few are left. The
// rest must still prove the violation. Without the write that a read depends on, for example, even
// a correct history would fail. So only those operations are removed on which no other can depend.
//
// invalidAt is the time of the invalid response, whose operation always stays. A refusal is a write
// whose response says that it changed nothing.

// A Subhistory is a part of a history that is not linearizable.
type Subhistory struct {
	Initial    semantics.State // Initial is the state before the operations.
	Operations []Operation

	// IsIncomplete says that it proves the violation, but that the expected responses would need
	// too many other operations.
	IsIncomplete bool
}

// shrink removes operations while the rest stays non-linearizable. It removes only reads, refusals
// and unread writes: a linearization of all operations would remain valid without them, so the rest
// proves the violation.
func shrink(model *semantics.Model, operations []Operation, initial semantics.State, invalidAt int64,
	left *work.Allowance) *Subhistory {
	operations, _ = Relevant(model, operations, left.Budget)
	operations = smallConflict(model, operations, initial, invalidAt, left)
	attempts := 0
	mayGoOn := func() bool { return attempts < maxAttempts && left.Steps > 0 && !left.Exhausted() }
	for previousSize := len(operations) + 1; len(operations) < previousSize; {
		previousSize = len(operations)
		all, optional := operations, removable(model, operations, invalidAt, left.Budget)
		ddmin.Reduce(optional, mayGoOn, func(kept []int) ([]int, bool) {
			attempts++
			rest := without(all, slices.DeleteFunc(slices.Clone(optional), func(i int) bool {
				_, keep := slices.BinarySearch(kept, i)
				return keep
			}))
			if !isQuicklyRefuted(model, initial, rest, left) {
				return nil, false
			}
			operations = rest
			return kept, true
		})
	}
	return &Subhistory{Initial: initial, Operations: operations}
}

// isQuicklyRefuted reports whether a short search shows that the operations are not linearizable.
// It borrows steps from left, and gives back those that it has not used.
func isQuicklyRefuted(model *semantics.Model, initial semantics.State, operations []Operation,
	left *work.Allowance) bool {
	share := left.Budget.Allow(min(left.Steps, quickSteps(operations)))
	left.Steps -= share.Steps
	verdict, _ := newJustInTime(model, initial, operations, share).run(nil)
	left.Steps += max(0, share.Steps)
	return verdict == Violation
}

// smallConflict tries the invalid response together with one other operation and the writes of the
// values that they read. It returns the first such set that is not linearizable.
func smallConflict(model *semantics.Model, operations []Operation, initial semantics.State, invalidAt int64,
	left *work.Allowance) []Operation {
	wrong := slices.IndexFunc(operations, func(o Operation) bool { return o.Return == invalidAt })
	if model.ValueAccesses == nil || wrong < 0 {
		return operations
	}
	accesses, writers := make([][]semantics.ValueAccess, len(operations)), map[semantics.ValueAccess][]int{}
	for i := range operations {
		o := &operations[i]
		accesses[i] = model.ValueAccesses(o.Input, o.Output, !o.Pending())
		for _, a := range accesses[i] {
			if a.DependsOnOldValue() {
				return operations
			}
			if a.Kind == semantics.WriteAccess {
				writers[a.MatchingRead()] = append(writers[a.MatchingRead()], i)
			}
		}
	}
	for i := len(operations) - 1; i >= max(0, len(operations)-ContextSize) && !left.Budget.Exhausted(); i-- {
		included, toInclude := map[int]bool{}, []int{wrong, i}
		for len(toInclude) > 0 && len(included) < len(operations)/2 && left.Budget.Spend(1) {
			j := toInclude[0]
			if toInclude = toInclude[1:]; included[j] {
				continue
			}
			included[j] = true
			for _, a := range accesses[j] {
				if a.Kind == semantics.ReadAccess {
					toInclude = append(toInclude, writers[a]...)
				}
			}
		}
		var some []Operation
		for _, j := range slices.Sorted(maps.Keys(included)) {
			some = append(some, operations[j])
		}
		if len(toInclude) == 0 && isQuicklyRefuted(model, initial, some, left) {
			return some
		}
	}
	return operations
}

// removable lists the operations that shrink may remove.
func removable(model *semantics.Model, operations []Operation, invalidAt int64, b *work.Budget) []int {
	var all []int
	for i := range operations {
		if o := &operations[i]; o.Return != invalidAt && (model.ReadOnly(o.Input) || isRefusal(model, o)) {
			all = append(all, i)
		}
	}
	if model.ValueAccesses != nil {
		all = append(all, unreadWrites(model, operations,
			func(o *Operation) bool { return o.Return != invalidAt }, b)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
