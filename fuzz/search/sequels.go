package search

import (
	"math/rand/v2"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/plan"
)

// This file has the strategy of the mixed search (see mixed.go) that continues earlier runs.
//
// A changed protocol can do new harm only after a step at which it acts in a new way: one that
// breaks a rule, or a wrong step. Such a step is a hint.
//
// The harm may come much later, after elections, restarts and joins. So the search collects hints
// from its runs, and goes on from each with many sequels. A sequel is a plan that repeats the acts
// of a run up to some point, and then plays episodes that try to get a slot decided twice. A sequel
// that reaches a rare state of a slot gets sequels of its own.

// sequels is the strategy that continues runs. It has its own random numbers, so that it does not
// change the other runs of a search.
type sequels struct {
	*mixed
	random *rand.Rand

	// These hold the points to go on from: hints, and states of a slot, from the ordinary to the
	// most dangerous. A population has one niche for each point, with a plan whose acts lead there
	// and that has no episodes yet.
	hints, reached, disputed, unsafe population

	hintSteps int // the steps of findHint that do not yet count towards the strategy's share
}

// noteBreaches keeps one of the steps at which a run has broken a rule.
func (s *sequels) noteBreaches(o *runs.Outcome) {
	if len(o.BrokenAt) > 0 {
		b := o.BrokenAt[s.random.IntN(len(o.BrokenAt))]
		s.noteHint(b.Rule, o, b.Acts)
	}
}

// noteHint keeps the first acts of a run. They replace those of an earlier hint of that name, so
// the sequels begin in many different states.
func (s *sequels) noteHint(name string, o *runs.Outcome, acts int) {
	if p, ok := s.planAfter(o, acts); ok {
		s.hints.add(s.random, plan.SlotState{}, niche{plan: p, hint: name, events: 1})
	}
}

// planAfter returns a plan that repeats the first acts of a run, and has no episodes yet. It
// returns false if those acts are too many.
func (s *sequels) planAfter(o *runs.Outcome, acts int) (plan.Plan, bool) {
	cluster := o.Run
	if acts > min(len(cluster.Acts), maxPrefix) {
		return plan.Plan{}, false
	}
	cluster.Acts = cluster.Acts[:acts]
	cluster.Probe = nil
	cluster.Operations = min(cluster.Operations, o.Stats.Calls)
	return plan.Plan{Cluster: s.options.apply(cluster), MaxOperations: s.options.Small.Operations}, true
}

// run runs the next sequel.
func (s *sequels) run() (*runs.Outcome, error) {
	if !s.options.ValidateSteps && s.random.IntN(32) == 0 {
		if err := s.findHint(); err != nil {
			return nil, err
		}
	}
	// Two sequels in six begin with a new cluster.
	var p plan.Plan
	from := oneOf(s.random, nil, nil, &s.hints, &s.reached, &s.disputed, &s.unsafe)
	if from != nil && len(from.niches) > 0 {
		p = s.withEpisodes(from.pick(s.random).plan, s.random.IntN(4))
	} else {
		p = s.withEpisodes(s.newCluster(), 2+s.random.IntN(4))
	}
	r, err := s.runWithoutRecovery(p)
	if err != nil {
		return nil, err
	}
	for _, end := range r.Ends { // the state after each episode
		after, ok := s.planAfter(r.Outcome, end.Acts)
		if !ok {
			break
		}
		for _, state := range end.Slots {
			into := &s.reached
			if state.Unsafe() {
				into = &s.unsafe
			} else if state.Disputed() {
				into = &s.disputed
			}
			// Runs of about the same length replace each other, since the state does not tell
			// everything.
			into.add(s.random, state, niche{plan: after, events: uint64(1 + end.Acts/100)})
		}
	}
	return r.Outcome, nil
}

// newCluster returns a plan without acts. Most of its clusters are large enough for quorums that
// barely overlap, and for two nodes to join.
func (s *sequels) newCluster() plan.Plan {
	p := plan.New(s.random.Uint32())
	p.Cluster.Reads = s.random.IntN(2) == 0
	p.Cluster.Joiners = oneOf(s.random, 0, 0, 0, 1, 2, 2)
	p.Cluster = episode.Resize(p.Cluster, oneOf(s.random, 3, 3, 4, 5, 5, 5))
	return s.adaptPlan(p)
}

// withEpisodes makes the plan an adversarial sequel with this many random episodes.
func (s *sequels) withEpisodes(p plan.Plan, count int) plan.Plan {
	p.Sequel = true
	p.SkipRecovery = true
	p.Style = s.random.Uint32()
	p.Challenge = plan.DrawChallenge(s.random)
	return p.Extend(s.random, 0, count)
}

// findHint compares a new run with the specification, and keeps its first wrong step as a hint. It
// ignores the run's other failures, because this search is meant to judge without the
// specification.
func (s *sequels) findHint() error {
	p := s.withEpisodes(s.newCluster(), 2+s.random.IntN(8))
	if s.random.IntN(2) == 0 {
		// Ordinary episodes reach more of the code.
		p.Sequel = false
		p.Challenge = 0
	}
	p.SkipEnds = true
	p.Cluster.SkipValidation = false
	p.Cluster.SkipLinearizability = true
	r, err := p.Run()
	if err != nil {
		return err
	}
	s.hintSteps += 2 * r.Steps // validation takes as long as the run
	if wrong := r.WrongStep(); wrong != nil {
		s.noteHint(wrong.Action+" "+wrong.Conjunct, r.Outcome, r.ActsToWrongStep)
	}
	return nil
}
