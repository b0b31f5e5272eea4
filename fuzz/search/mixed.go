package search

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/plan"
	"multipaxos/internal/text/digits"
)

// This file has the search method "mixed", which make try uses on a changed protocol. Each of its
// strategies makes one kind of run, and gets a fixed share of the simulated steps. Most run walks
// or plans. An adversarial plan tries to get a slot decided twice, and a split plan partitions the
// cluster. Sequels continue earlier runs, and turnovers change the members.

// Mixed is the method for a search without trace validation. A step that the specification forbids
// then goes unnoticed, so a run must go on until clients suffer from it. No single kind of run gets
// that far for all mistakes, so this method takes turns among several. It is not one of Methods,
// which schedule single events.
const Mixed = "mixed"

// A strategy is one kind of run of a mixed search.
type strategy struct {
	name  string
	share int // its weight when the steps are divided
	run   func() (*runs.Outcome, error)

	runs, steps int // what it has used so far
}

// mixed is the state of the method Mixed.
type mixed struct {
	options    Options
	random     *rand.Rand
	strategies []*strategy
	probed     uint64 // walks with probes so far
	sequels    *sequels

	checksArgument bool // the search's Options.CheckArgument; options has that of the current run

	// A population has a niche for each state of a slot that was reached, with one adversarial plan
	// that leads there. The population unsafe has the states that seem to put a decision at risk,
	// and the population reached has all other states. The estimate of the risk assumes majorities,
	// but it only guides the search, and fails no run.
	reached, unsafe population
}

func newMixed(o Options, r *rand.Rand) *mixed {
	m := &mixed{options: o, random: r, checksArgument: o.CheckArgument}
	m.sequels = &sequels{mixed: m, random: rand.New(rand.NewPCG(o.Seed, 1))}
	changes := &turnovers{mixed: m, random: rand.New(rand.NewPCG(o.Seed, 2))}
	sampler := newMethod("pos", r)
	m.strategies = []*strategy{
		{name: "adversarial plans", share: 5, run: m.newAdversary},
		{name: "variations of them", share: 10, run: m.variedAdversary},
		{name: "plans", share: 1, run: m.plan},
		{name: "split plans", share: 5, run: m.splitPlan},
		{name: "walks", share: 4, run: m.walk},
		{name: "random schedules", share: 1, run: func() (*runs.Outcome, error) { return m.options.runNext(sampler) }},
		{name: "sequels", share: 18, run: m.sequels.run},
		{name: "membership changes", share: 6, run: changes.run},
		{name: "such changes with probes", share: 2, run: changes.runWithProbes},
		{name: "walks with probes", share: 18, run: m.probedWalk, steps: probesWait},
	}
	return m
}

// argueEvery says that one in so many runs of each strategy checks the invariants of the argument
// for why Paxos is safe. That makes a run a quarter slower, and a broken invariant is far more
// common than its harm.
const argueEvery = 6

// runNext runs the strategy that is furthest behind its share.
func (m *mixed) runNext() (*runs.Outcome, error) {
	byStepsPerShare := func(a, b *strategy) int { return cmp.Compare(a.steps*b.share, b.steps*a.share) }
	s := slices.MinFunc(m.strategies, byStepsPerShare)
	m.options.CheckArgument = m.checksArgument && s.runs%argueEvery == 0 // s.run reads m.options
	o, err := s.run()
	if err != nil {
		return nil, err
	}
	s.runs++
	// The steps that the sequels have spent on finding starting points count, too.
	s.steps += o.Steps + o.Probes.Steps + m.sequels.hintSteps
	m.sequels.hintSteps = 0
	m.sequels.noteBreaches(o) // a step that breaks an invariant is such a starting point
	return o, nil
}

// String counts the runs of each kind.
func (m *mixed) String() string {
	var counts []string
	for _, s := range m.strategies {
		counts = append(counts, fmt.Sprintf("%s %s", digits.Thousands(s.runs), s.name))
	}
	return strings.Join(counts, ", ")
}

func (m *mixed) walk() (*runs.Outcome, error) {
	return episode.Walk{Seed: uint64(m.random.Uint32()), Adapt: m.adapt}.AsRun().Do(nil)
}

// probesWait is the usual number of steps of a walk with probes. That strategy begins as if it had
// used so many, which holds back its first walk. Such a walk takes as long as hundreds of other
// runs, which find most mistakes.
const probesWait = 200_000

// probedWalk has its own seeds, so that it does not change the other runs of a search. Every other
// walk has faults that go on during its probes.
func (m *mixed) probedWalk() (*runs.Outcome, error) {
	m.probed++
	w := episode.Walk{Seed: m.options.Seed<<32 + (m.probed+1)/2, Adapt: m.adapt}
	w.Probes = episode.LastingFaults
	if m.probed%2 == 0 {
		w.Probes = episode.EndlessFaults
	}
	return w.AsRun().Do(nil)
}

func (m *mixed) plan() (*runs.Outcome, error) {
	return m.newPlan(4 + m.random.IntN(12)).AsRun().Do(nil)
}

func (m *mixed) splitPlan() (*runs.Outcome, error) {
	return m.adaptPlan(plan.NewSplit(m.random.Uint64(), 1+m.random.IntN(3))).AsRun().Do(nil)
}

func (m *mixed) newPlan(episodes int) plan.Plan {
	return m.adaptPlan(plan.New(m.random.Uint32()).Extend(m.random, 0, episodes))
}

func (m *mixed) adaptPlan(p plan.Plan) plan.Plan {
	p.Cluster = m.adapt(p.Cluster)
	p.MaxOperations = m.options.Small.Operations
	return p
}

func (m *mixed) newAdversary() (*runs.Outcome, error) {
	p := m.newPlan(2 + m.random.IntN(7))
	p.Challenge = plan.DrawChallenge(m.random)
	p.SkipRecovery = true
	return m.runAdversary(p)
}

// variedAdversary mutates an adversarial plan that has reached a rare state of a slot.
func (m *mixed) variedAdversary() (*runs.Outcome, error) {
	from := &m.reached
	if len(m.unsafe.niches) > 0 && m.random.IntN(2) == 0 {
		from = &m.unsafe
	}
	if len(from.niches) == 0 {
		return m.newAdversary()
	}
	return m.runAdversary(from.pick(m.random).mutate(m.random))
}

// runAdversary runs an adversarial plan, and records the states of slots that its episodes reach.
// Only the first harmEpisodes count, because no longer plan is mutated.
func (m *mixed) runAdversary(p plan.Plan) (*runs.Outcome, error) {
	r, err := m.runWithoutRecovery(p)
	if err != nil {
		return nil, err
	}
	for at, end := range r.Ends[:min(len(r.Ends), harmEpisodes)] {
		for _, state := range end.Slots {
			into := &m.reached
			if state.Unsafe() || end.Unpromised { // Unpromised: a node leads without a quorum's promises
				into = &m.unsafe
			}
			into.add(m.random, state, niche{plan: p, at: at, events: uint64(1 + at)})
		}
	}
	return r.Outcome, nil
}

// runWithoutRecovery runs a plan that ends without a recovery.
func (m *mixed) runWithoutRecovery(p plan.Plan) (*plan.Run, error) {
	p.Cluster.SkipLinearizability = true              // the run may have no response, and its history no verdict
	p.Cluster.CheckArgument = m.options.CheckArgument // a plan of a population has an earlier run's
	played, err := p.Run()
	if err != nil || played.Failure() != "" || m.options.skipsHistory() {
		return played, err
	}
	if err := played.CheckSkippedHistory(); err != nil || played.Failure() == "" {
		return played, err
	}

	// A replay adds the recovery, and may then fail in another way. It may also make the history
	// too long for a verdict, unless it stops at the wrong response (KeepGoing). Report the first
	// of these two replays that fails.
	replay := played.Run
	replay.SkipLinearizability = false
	for _, keepGoing := range []bool{false, true} {
		replay.KeepGoing = keepGoing
		replayed, err := replay.Do(nil)
		if err != nil || replayed.Failure() != "" {
			played.Outcome = replayed
			return played, err
		}
	}
	return played, nil
}

// adapt applies the options to a cluster whose clients have fixed calls. Options.Small sets the
// state machine and the size.
func (m *mixed) adapt(run runs.Run) runs.Run {
	small := m.options.Small
	if small.Nodes > 0 {
		run = episode.Resize(run, small.Nodes)
	}
	if small.Machine != "" && small.Machine != run.Machine {
		run.Calls = nil
		run.Seed = runs.ShortSeed(m.random.Uint32())
	}
	return m.options.apply(run)
}
