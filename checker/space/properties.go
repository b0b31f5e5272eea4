package space

import (
	"fmt"
	"maps"
	"slices"

	"multipaxos/checker/internal/intern"
)

// properties holds the properties of a System that range over all nodes.
type properties struct {
	invariant func([]Local) error
	exempt    func([]Local) bool
	sometimes []condition
	goals     []condition // goals holds the conditions of Eventually and Recoverable.
}

type condition struct {
	name   string
	holds  func([]Local) bool
	recurs bool // recurs marks a condition of Recoverable.
}

func newProperties(y *System) properties {
	sorted := func(byName map[string]func([]Local) bool, recurs bool) (list []condition) {
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			list = append(list, condition{name, byName[name], recurs})
		}
		return list
	}
	return properties{y.Invariant, y.Exempt, sorted(y.Sometimes, false),
		append(sorted(y.Eventually, false), sorted(y.Recoverable, true)...)}
}

// An evaluation is the result of the properties for one combination of local states.
type evaluation struct {
	goals  uint64 // goals has a bit for each goal that holds.
	exempt bool
	err    error
}

// An evaluator evaluates properties for one goroutine. Many global states differ only in their
// messages, so it caches the results by local states.
type evaluator struct {
	search  *search
	network *network
	bases   [][]uint32 // bases maps each node's extended states to their bases.
	tuple   []uint32
	tuples  *intern.Codes
	results []evaluation
}

// newEvaluator returns nil if there is nothing to evaluate.
func (s *search) newEvaluator() *evaluator {
	if s.invariant == nil && len(s.sometimes)+len(s.goals) == 0 {
		return nil
	}
	w := s.space.common()
	return &evaluator{search: s, network: w, bases: make([][]uint32, w.nodes), tuple: make([]uint32, w.nodes),
		tuples: intern.NewCodes(w.nodes)}
}

func (v *evaluator) evaluate(state []uint64) evaluation {
	if v == nil {
		return evaluation{}
	}
	if len(v.results) > maxEntries {
		v.tuples, v.results = intern.NewCodes(len(v.tuple)), nil
	}
	for n := range v.tuple {
		v.tuple[n] = v.base(n, v.network.parts[n].get(state))
	}
	id, isNew := v.tuples.Add(v.tuple)
	if isNew {
		v.results = append(v.results, v.compute())
	}
	return v.results[id]
}

func (v *evaluator) base(n int, e uint32) uint32 {
	if known := len(v.bases[n]); int(e) >= known {
		v.network.mu.Lock()
		defer v.network.mu.Unlock()
		for _, x := range v.network.extended[n].list[known:] {
			v.bases[n] = append(v.bases[n], x.base)
		}
	}
	return v.bases[n][e]
}

func (v *evaluator) compute() (r evaluation) {
	s := v.search
	v.network.mu.Lock()
	defer v.network.mu.Unlock()
	if a := v.network.arguments; a != nil {
		a.tuples.Add(v.tuple)
	}
	locals := make([]Local, len(v.tuple))
	for n, base := range v.tuple {
		locals[n] = v.network.local(n, base)
	}
	r.err = guard(func() error {
		for _, c := range s.sometimes {
			s.met[c.name] = s.met[c.name] || c.holds(locals)
		}
		for i, c := range s.goals {
			if c.holds(locals) {
				r.goals |= 1 << i
			}
		}
		r.exempt = s.exempt != nil && s.exempt(locals)
		if s.invariant == nil {
			return nil
		}
		return s.invariant(locals)
	})
	return r
}

// reached reports, for each condition that must be reachable, whether it has been reached.
func (s *search) reached() map[string]bool {
	all := map[string]bool{}
	if c := s.space.common().checker; c != nil {
		maps.Copy(all, c.Sometimes())
	}
	for _, c := range s.sometimes {
		all[c.name] = false
	}
	for name, met := range s.met {
		all[name] = all[name] || met
	}
	return all
}

// unreachable returns the violation of a goal.
func (c condition) unreachable() error {
	if c.recurs {
		return fmt.Errorf("progress: %q can never hold from here on", c.name)
	}
	return fmt.Errorf("progress: %q has not held so far, and can never hold from here on", c.name)
}
