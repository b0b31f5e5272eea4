package shrink

import (
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file is the last stage of shrinking. It removes and simplifies the acts of the smallest
// failing run, m.Run, one by one. An act is a choice of the simulator, such as "drop the third
// message". The zero act lets the earliest event happen, and is left out of a run's text.

// minimizeActs replaces m.Run by one with fewer or milder acts, for as long as that still fails.
func (m *minimizer) minimizeActs() {
	// This stage has its own sort key, so it discards the old one and measures the run again.
	m.sortKey = nil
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
	run := m.Run
	run.Acts = acts
	run = run.Canonical()
	if run.Validate() != nil {
		return false // too many acts
	}
	o, err := m.runCandidate(run, runs.Follow(run.Acts), m.stepLimit())
	if err != nil {
		return false
	}
	sum := 0 // breaks ties in favor of simpler acts
	for _, a := range run.Acts {
		sum += int(a.Kind)<<16 + int(a.Which)<<8 + int(a.How)
	}
	return m.adoptIfSmaller(o, run, []int{m.weight(o, run), run.Size(), len(run.Acts), sum})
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
