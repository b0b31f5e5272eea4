package linear

import (
	"slices"

	"multipaxos/checker/internal/optext"
)

// A replayer applies operations to a state that nobody else uses. A store shares its lists with its
// clones, so it copies a list at each change, which would make a replay quadratic. The replayer
// takes the list out of the store for as long as operations only add to it or dequeue from it.
type replayer struct {
	state  state
	budget *budget

	taken    bool
	key      string
	items    []string
	inserted bool // items is a set that still has to be sorted
}

func newReplayer(initial state, b *budget) *replayer {
	return &replayer{state: initial.clone(), budget: b}
}

// apply returns the output of an operation. The caller must check the budget.
func (r *replayer) apply(input string) string {
	if s, ok := r.state.(*store); ok && (s.layout == oneValue || s.layout == byKey) {
		switch a := s.parse(input)[0]; {
		case a.drain != "" || a.returns != "":
		case (a.verb == "insert" || a.verb == "enqueue" || a.verb == "append") && r.take(s, a):
			r.items = append(r.items, a.arguments[0])
			return "ok"
		case a.verb == "dequeue" && r.take(s, a):
			if len(r.items) == 0 {
				return optext.Nil
			}
			first := r.items[0]
			r.items = r.items[1:]
			return first
		}
		r.putBack(s)
		if s.parse(input)[0].verb == "dequeue" { // A step of a drain copies no list.
			return s.Apply(input)
		}
	}
	r.budget.spend(copyCost(r.state))
	return r.state.Apply(input)
}

// finish returns the state after the operations.
func (r *replayer) finish() state {
	if s, ok := r.state.(*store); ok {
		r.putBack(s)
	}
	return r.state
}

// take copies the list that an access changes. It reports false if the value is not a list, has
// a version, or if an insertion would find it unsorted.
func (r *replayer) take(s *store, a access) bool {
	inserts := a.verb == "insert"
	if r.taken && r.key == a.key && r.inserted == inserts {
		return true
	}
	r.putBack(s)
	current := s.value(a.key)
	items := current.items
	r.budget.spend(copyCost(s))
	if items == nil || current.nextVersion != 0 || inserts && !isSet(items) {
		return false
	}
	r.taken, r.key, r.items, r.inserted = true, a.key, slices.Clone(items), inserts
	return true
}

func (r *replayer) putBack(s *store) {
	if !r.taken {
		return
	}
	if r.inserted {
		slices.Sort(r.items)
		r.items = slices.Compact(r.items)
	}
	s.set(r.key, content{items: r.items})
	r.taken = false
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
