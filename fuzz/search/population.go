package search

import (
	"math/rand/v2"

	"multipaxos/fuzz/search/plan"
)

// This file remembers promising plans, so that a search can mutate them. A plan is a sequence of
// episodes, such as elections and restarts (see package plan). It is promising if it has brought
// a slot into a rare state, for example one with votes for two values.
//
// If all such plans were kept, many nearly equal ones would crowd out the rest. So a population has
// one niche for each state, which holds a single plan, and it prefers the niches on which the
// search has spent least.

// A population keeps one plan for each state of a slot that its runs have reached.
type population struct {
	niches []*niche
	byKey  map[nicheKey]*niche
}

// A nicheKey identifies a niche. Large clusters and those with quorum reads have niches of their
// own, because some harm needs them, and they would otherwise lose to shorter runs.
type nicheKey struct {
	state        plan.SlotState
	hint         string // see niche
	large, reads bool
}

// A niche holds a plan that reaches a state.
type niche struct {
	plan   plan.Plan
	at     int    // the index of the episode after which the plan is in that state
	events uint64 // the length of the run until then, in a unit that the search chooses
	hint   string // names the invariant or check that the run's last step breaks, if any
	visits int    // how often the niche was reached or picked
}

// add records that a plan reached a state. A shorter run replaces a longer one, and now and then
// any run does, because the state does not tell everything.
func (p *population) add(r *rand.Rand, state plan.SlotState, reached niche) {
	key := nicheKey{state, reached.hint, reached.plan.Cluster.Nodes > 3, reached.plan.Cluster.Reads}
	n := p.byKey[key]
	if n == nil {
		if p.byKey == nil {
			p.byKey = map[nicheKey]*niche{}
		}
		n = &niche{}
		p.niches = append(p.niches, n)
		p.byKey[key] = n
	}
	reached.visits = n.visits
	if n.visits == 0 || reached.events <= n.events || r.IntN(16) == 0 {
		*n = reached
	}
	n.visits++
}

// pick returns the one of three random niches on which the search has spent the fewest events.
func (p *population) pick(r *rand.Rand) (best *niche) {
	for range 3 {
		if n := p.niches[r.IntN(len(p.niches))]; best == nil || n.spent() < best.spent() {
			best = n
		}
	}
	best.visits++
	return best
}

func (n *niche) spent() uint64 { return uint64(n.visits) * n.events }

// mutate changes what follows the episode in which a plan reached its niche, or what leads up to
// it. The latter matters because a bug does harm only if, say, a value was decided before it
// struck.
func (n *niche) mutate(r *rand.Rand) plan.Plan {
	p := n.plan
	p.SkipRecovery = true
	more := 2 + r.IntN(4) // new episodes
	if p.IsAdversarial() {
		p.Challenge = plan.DrawChallenge(r)
		more = r.IntN(3)
	}
	if r.IntN(2) == 0 {
		return p.Extend(r, n.at+1, more)
	}
	return p.Extend(r, n.at+1, more/2).Mutate(r, r.IntN(n.at+1))
}
