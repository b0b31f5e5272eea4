package search

import (
	"math/rand/v2"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/plan"
)

// This file has the strategies of the mixed search (see mixed.go) that change the membership. They
// play turnovers: short adversarial plans in which elections and proposals span a removal, a join
// or the replacement of a disk. See plan.Plan.Turnover.

// turnovers has its own random numbers, so that it does not change the other runs of a search.
type turnovers struct {
	*mixed
	random *rand.Rand

	promising population // the turnovers that have broken a rule, or have put a decision at risk
}

// turnoverProbeEvery is the number of acts between two probes of a turnover. That gives about one
// during each change, and one after it.
const turnoverProbeEvery = 60

// run tries to get a slot decided twice, or a stale read. Once some turnover has come close, every
// other one is a variation of such a plan. Turnovers are few, so each checks the argument for
// why Paxos is safe, if the search does that at all.
func (t *turnovers) run() (*runs.Outcome, error) {
	p := t.newPlan()
	if len(t.promising.niches) > 0 && t.random.IntN(2) == 0 {
		p = t.promising.pick(t.random).mutate(t.random)
	}
	t.options.CheckArgument = t.checksArgument
	r, err := t.runWithoutRecovery(p)
	if err != nil {
		return nil, err
	}
	for at, end := range r.Ends[:min(len(r.Ends), harmEpisodes)] {
		hint := ""
		if len(r.BrokenAt) > 0 && r.BrokenAt[0].Acts <= end.Acts {
			hint = r.BrokenAt[0].Rule
		}
		for _, state := range end.Slots {
			if hint != "" || state.Unsafe() || end.Unpromised {
				t.promising.add(t.random, state, niche{plan: p, at: at, hint: hint, events: uint64(1 + at)})
			}
		}
	}
	return r.Outcome, nil
}

// runWithProbes also tests that calls complete while a minority of the current members fails.
func (t *turnovers) runWithProbes() (*runs.Outcome, error) {
	p := t.newPlan()
	p.Cluster.ProbeEvery = turnoverProbeEvery
	p.Cluster.ProbeEndless = t.random.IntN(4) == 0
	p.SkipEnds = true
	r, err := t.runWithoutRecovery(p)
	if err != nil {
		return nil, err
	}
	return r.Outcome, nil
}

// newPlan returns a turnover of a cluster that has a member to spare.
func (t *turnovers) newPlan() plan.Plan {
	p := plan.New(t.random.Uint32())
	p.Cluster = episode.Resize(p.Cluster, oneOf(t.random, 3, 3, 4, 4, 5, 5))
	p.Turnover = true
	p.SkipRecovery = true
	p.Challenge = plan.DrawChallenge(t.random)
	return t.adaptPlan(p).Extend(t.random, 0, oneOf(t.random, 1, 1, 2, 3))
}
