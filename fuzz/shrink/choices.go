package shrink

import (
	"cmp"
	"slices"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// choice is a value returned by a sim.Chooser, and the range that was requested.
type choice struct{ of, value int }

// lookAhead is how many choices an aligned chooser skips at most to find one of the requested
// range.
const lookAhead = 8

// alignedChooser is a sim.Chooser that replays the choices of one run in a slightly different run.
// It skips choices whose range does not match, and returns zero, the mildest choice, if it finds
// none.
type alignedChooser struct {
	list []choice
	next int
}

func (a *alignedChooser) Choose(n int) int {
	ahead := a.list[min(a.next, len(a.list)):min(a.next+lookAhead, len(a.list))]
	i := slices.IndexFunc(ahead, func(c choice) bool { return c.of == n })
	if i < 0 {
		return 0
	}
	a.next += i + 1
	return ahead[i].value
}

// recording is like sim.Recording, but also keeps the range of each choice.
type recording struct {
	chooser sim.Chooser
	used    []choice
}

func (r *recording) Choose(n int) int {
	c := choice{n, r.chooser.Choose(n)}
	r.used = append(r.used, c)
	return c.value
}

// trimZeros returns the list without trailing zeros, which need not be recorded.
func trimZeros(list []choice) []choice {
	end := len(list)
	for end > 0 && list[end-1].value == 0 {
		end--
	}
	return slices.Clone(list[:end])
}

// rareEventRange is the range of the choices that decide a rare event. Only their highest values
// have an effect.
const rareEventRange = 10000

// simpler returns milder replacements for c.
func (c choice) simpler() (list []choice) {
	values := Int(c.value)
	if c.of == rareEventRange && len(values) > 1 {
		values = values[:1]
	}
	for _, v := range values {
		list = append(list, choice{c.of, v})
	}
	return list
}

// choiceMinimizer shrinks a list of choices.
type choiceMinimizer struct {
	*minimizer
	scenario runs.Scenario
	list     []choice // the choices of the smallest run
}

// adoptRun makes a run the smallest one so far.
func (m *choiceMinimizer) adoptRun(o *runs.Outcome, list []choice) {
	m.scenario, m.list, m.Outcome = o.Scenario, list, o
	m.Repro, m.size = m.reproAndSize(o, list)
}

// reproAndSize returns the Repro of a run and its sort key: the size of the scenario, then the
// number of non-zero choices, then the rest.
func (m *choiceMinimizer) reproAndSize(o *runs.Outcome, list []choice) (runs.Repro, []int) {
	r, sum := runs.Repro{Scenario: o.Scenario}, 0
	for _, c := range list {
		r.Choices = append(r.Choices, c.value)
		sum += c.value
	}
	return r, []int{o.Nodes, o.Scenario.Operations, o.Clients, countFaultClasses(o.Scenario.Faults), r.Size(),
		m.steps(o), len(list), sum}
}

func countFaultClasses(f sim.Faults) int {
	if f == (sim.Faults{}) {
		return 0
	}
	return 1 + strings.Count(f.String(), ",")
}

// minimize shrinks until nothing helps, or half of the remaining budget is spent.
func (m *choiceMinimizer) minimize() {
	budget := m.Budget
	m.Budget -= (m.Budget - m.Spent) / 2
	defer func() { m.Budget = budget }()
	for again := true; again; {
		List(m.list, choice.simpler, func(list []choice) ([]choice, bool) {
			ok := m.try(m.scenario, &alignedChooser{list: list})
			return m.list, ok
		}, m.more)
		again = m.simplify()
	}
}

// try runs a candidate, and adopts it if it violates the same property and is smaller.
func (m *choiceMinimizer) try(s runs.Scenario, c sim.Chooser) bool {
	if !m.more() {
		return false
	}
	r := &recording{chooser: c}
	unrefined := s.Unrefined
	s.Unjudged, s.Unrefined = m.skipsHistory(), m.skipsValidation(unrefined)
	o, err := s.RunWith(r, nil, nil)
	if err != nil {
		return false // the scenario is invalid
	}
	o.Scenario.Unjudged, o.Scenario.Unrefined = false, unrefined
	list := trimZeros(r.used)
	repro, size := m.reproAndSize(o, list)
	if !m.offer(o, repro, size) {
		return false
	}
	m.scenario, m.list = o.Scenario, list
	return true
}

// sampleSmallRuns tries small random runs. A bug that shows in many runs also shows in a small one,
// which is quicker to find than to shrink a long one. It spends at most a tenth of the budget.
func (m *choiceMinimizer) sampleSmallRuns() {
	s := m.scenario
	for draws := uint64(30); draws <= 30_000; draws *= 10 {
		for ops := 1; ops <= s.Operations/2; ops += (ops + 1) / 2 {
			for seed := range draws {
				small := s
				small.Seed, small.Operations = seed, ops
				small.Clients = min(s.Clients, 1+int(seed)%ops)
				small.Nodes = min(s.Nodes, 3)
				if m.try(small, sim.Seeded(seed)) || m.Spent > m.Budget/10 {
					return
				}
			}
		}
	}
}

// simplify tries simpler scenarios with the same choices, and reports whether one helped.
func (m *choiceMinimizer) simplify() (helped bool) {
	for slices.ContainsFunc(simplerScenarios(m.scenario), func(s runs.Scenario) bool {
		return m.try(s, &alignedChooser{list: m.list})
	}) {
		helped = true
	}
	return helped
}

// simplerScenarios returns copies of s with one number lowered or one class of faults removed.
func simplerScenarios(s runs.Scenario) []runs.Scenario {
	list := withLowerValues(s, func(s *runs.Scenario) *int {
		return &s.Nodes
	}, func(s *runs.Scenario) *int { return &s.Operations },
		func(s *runs.Scenario) *int { return &s.Clients })
	classes := strings.Split(s.Faults.String(), ",")
	for i := range classes {
		t := s
		rest := strings.Join(slices.Delete(slices.Clone(classes), i, i+1), ",")
		var err error
		if t.Faults, err = sim.ParseFaults(cmp.Or(rest, "none")); err == nil && t.Faults != s.Faults {
			list = append(list, t)
		}
	}
	return list
}

// withLowerValues returns copies of s, in each of which one of the given numbers is lower.
func withLowerValues[T any](s T, numbers ...func(*T) *int) (list []T) {
	for _, number := range numbers {
		for _, n := range Int(*number(&s)) {
			t := s
			*number(&t) = n
			list = append(list, t)
		}
	}
	return list
}
