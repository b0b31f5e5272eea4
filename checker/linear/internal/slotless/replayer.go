package slotless

import (
	"slices"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// A replayer applies operations in a given order, to verify that order, on its own copy of a state.
// A store shares its lists with its clones, so it copies a list at each change, which would make a
// replay quadratic. The replayer takes the list out of the store for as long as operations only add
// to it or dequeue from it.
type replayer struct {
	state  semantics.State
	budget *work.Budget

	holdsList    bool     // the list of a key is out of the store
	key          string   // that key
	items        []string // that list
	needsSorting bool     // items is a set that still has to be sorted
}

func newReplayer(initial semantics.State, b *work.Budget) *replayer {
	return &replayer{state: initial.Clone(), budget: b}
}

// apply returns the output of an operation. The caller must check the budget.
func (r *replayer) apply(input string) string {
	if s, ok := r.state.(*datatypes.Store); ok && (s.Layout == datatypes.OneValue || s.Layout == datatypes.ByKey) {
		switch a := s.Parse(input)[0]; {
		case a.Drain != "" || a.Returns != "": // The store must do it: it counts a drain's steps, and forms results.
		case (a.Verb == "insert" || a.Verb == "enqueue" || a.Verb == "append") && r.take(s, a):
			r.items = append(r.items, a.Arguments[0])
			return "ok"
		case a.Verb == "dequeue" && r.take(s, a):
			if len(r.items) == 0 {
				return optext.Nil
			}
			first := r.items[0]
			r.items = r.items[1:]
			return first
		}
		r.putBack(s)
		if s.Parse(input)[0].Verb == "dequeue" { // A step of a drain copies no list.
			return s.Apply(input)
		}
	}
	r.budget.Spend(semantics.CopyCost(r.state))
	return r.state.Apply(input)
}

// finish returns the state after the operations.
func (r *replayer) finish() semantics.State {
	if s, ok := r.state.(*datatypes.Store); ok {
		r.putBack(s)
	}
	return r.state
}

// take copies the list that an access changes. It reports false if the value is not a list, has
// a version, or if an insertion would find it unsorted.
func (r *replayer) take(s *datatypes.Store, a datatypes.Access) bool {
	inserts := a.Verb == "insert"
	if r.holdsList && r.key == a.Key && r.needsSorting == inserts {
		return true
	}
	r.putBack(s)
	current := s.Value(a.Key)
	items := current.Items
	r.budget.Spend(semantics.CopyCost(s))
	if items == nil || current.NextVersion != 0 {
		return false
	}
	if inserts && !isSet(items) {
		return false
	}
	r.holdsList, r.key, r.items, r.needsSorting = true, a.Key, slices.Clone(items), inserts
	return true
}

// putBack returns the list to the store, if it is out.
func (r *replayer) putBack(s *datatypes.Store) {
	if !r.holdsList {
		return
	}
	if r.needsSorting {
		slices.Sort(r.items)
		r.items = slices.Compact(r.items)
	}
	s.Set(r.key, datatypes.Value{Items: r.items})
	r.holdsList = false
}

// isSet reports whether items are sorted and distinct.
func isSet(items []string) bool {
	for i := 1; i < len(items); i++ {
		if items[i-1] >= items[i] {
			return false
		}
	}
	return true
}
