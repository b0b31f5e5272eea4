package shrink

import (
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// minimizeActs simplifies the acts of a schedule. Zero acts are omitted from its text.
func (m *minimizer) minimizeActs() {
	if m.Repro.Schedule == nil {
		return
	}
	m.size, m.stepsFirst = nil, true
	m.tryActs(m.Repro.Schedule.Acts)
	shrinkList(m.Repro.Schedule.Acts, simplerActs, func(acts []sim.Act) ([]sim.Act, bool) {
		ok := m.tryActs(acts)
		return m.Repro.Schedule.Acts, ok
	}, m.more)
}

func (m *minimizer) tryActs(acts []sim.Act) bool {
	if !m.more() {
		return false
	}
	s := *m.Repro.Schedule
	s.Acts = acts
	s = s.Canonical()
	if s.Validate() != nil {
		return false // too many acts
	}
	o, err := m.attempt(s, runs.Follow(s.Acts))
	if err != nil {
		return false
	}
	sum := 0
	for _, a := range s.Acts {
		sum += int(a.Kind)<<16 + int(a.Which)<<8 + int(a.How)
	}
	return m.offer(o, runs.Repro{Schedule: &s},
		[]int{m.weight(o, runs.Repro{Schedule: &s}), s.Size(), len(s.Acts), sum})
}

// simplerActs returns milder acts than a: the earliest pending event, or one of a lower rank.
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
