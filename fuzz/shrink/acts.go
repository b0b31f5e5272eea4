package shrink

import (
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file is the last stage of shrinking. It works directly on the acts of the smallest run. The
// zero act lets the earliest pending event happen, and is left out of a run's text. So each act
// that is removed, or becomes zero, is one line less to read.

// minimizeActs removes and simplifies the acts of the smallest run, while it still fails.
func (m *minimizer) minimizeActs() {
	// This stage has its own sort key, so it discards the old one and measures the run again.
	m.size = nil
	m.stepsFirst = true
	m.tryActs(m.Run.Acts)
	shrinkList(m.Run.Acts, simplerActs, func(acts []sim.Act) ([]sim.Act, bool) {
		ok := m.tryActs(acts)
		return m.Run.Acts, ok
	}, m.hasBudget)
}

// tryActs runs the current cluster with these acts, and reports whether that is the new smallest
// run.
func (m *minimizer) tryActs(acts []sim.Act) bool {
	if !m.hasBudget() {
		return false
	}
	s := m.Run
	s.Acts = acts
	s = s.Canonical()
	if s.Validate() != nil {
		return false // too many acts
	}
	o, err := m.attempt(s, runs.Follow(s.Acts))
	if err != nil {
		return false
	}
	sum := 0 // breaks ties in favor of simpler acts
	for _, a := range s.Acts {
		sum += int(a.Kind)<<16 + int(a.Which)<<8 + int(a.How)
	}
	return m.offer(o, s,
		[]int{m.weight(o, s), s.Size(), len(s.Acts), sum})
}

// simplerActs returns milder acts than a: the zero act, or a with a lower value in one of its two
// arguments, Which and How.
func simplerActs(a sim.Act) (list []sim.Act) {
	if a == (sim.Act{}) {
		return nil
	}
	list = append(list, sim.Act{})
	for _, n := range smallerInts(int(a.Which)) {
		list = append(list, sim.Act{Kind: a.Kind, Which: uint8(n), How: a.How})
	}
	for _, n := range smallerInts(int(a.How)) {
		list = append(list, sim.Act{Kind: a.Kind, Which: a.Which, How: uint8(n)})
	}
	return list
}
