package line

import (
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/search/plan"
	"multipaxos/impl/sim"
)

// This file guides the search for a line, a short list of moves in which a bug shows. A wrong
// response comes in stages: a wrong step, a slot at risk, a broken invariant. A random line seldom
// gets through all of them. So the search remembers a way to each state that it has reached, which
// is the shortest line that leads there, and continues those ways.

// A state summarizes a cluster after a move. It names no node, ballot or value, so the same hazard
// is the same state in every run.
type state struct {
	slot       plan.SlotState
	unpromised bool  // a node leads although a majority could still vote in a lower ballot
	shown      level // what the run has shown so far
	isOtherBug bool  // what it has shown is not the failure that was found
}

// statesOf returns a state for each slot that the nodes execute next.
func statesOf(v sim.View) (list []state) {
	end := plan.EndOf(v)
	for _, slot := range end.Slots {
		list = append(list, state{slot: slot, unpromised: end.Unpromised})
	}
	return list
}

// states has a short way to each state that a line has reached.
type states struct {
	ways map[state]*Line

	// pools has the values of ways, by what they show and by whether their slot is at risk. Each
	// pool gets the same share of the search, however few states it has.
	pools [wrongResponse]struct{ safe, atRisk []*Line }
}

// note adds the states that a trial has reached after each of its moves.
func (s *states) note(d steer.Dice, t *Trial, reached [][]state) {
	var way []string // the moves so far that had an effect
	for i, list := range reached[:min(len(reached), len(t.Moves))] {
		if t.played[i].Result.Effect != episode.Done {
			continue
		}
		way = append(way, t.Moves[i])
		shown := nothing
		last := t.played[i+1].After // the last event of this move
		if o := t.Outcome; breaksSafety(o) && o.Violation().Event <= last {
			shown = brokenSafety
		} else if o.WrongStep() != nil && o.WrongStep().Seq <= last {
			shown = anyFailure
		}
		for _, key := range list {
			key.shown = shown
			key.isOtherBug = shown > nothing && !t.matches
			s.add(d, key, Line{t.Cluster, way})
		}
	}
}

// add keeps a way to a state if it is the shortest. A state does not tell everything, so a slightly
// longer way sometimes replaces the known one.
func (s *states) add(d steer.Dice, key state, way Line) {
	known := s.ways[key]
	if known == nil {
		if s.ways == nil {
			s.ways = map[state]*Line{}
		}
		known = new(Line)
		s.ways[key] = known
		pool := &s.pools[key.shown].safe
		if key.slot.Unsafe() || key.unpromised {
			pool = &s.pools[key.shown].atRisk
		}
		*pool = append(*pool, known)
	} else if longer := len(way.Moves) - len(known.Moves); longer > 4 || longer > 0 && !d.OneIn(8) {
		return
	}
	*known = way.with(way.Moves) // a copy
}

// pickOfEachPool returns a random way from each pool that has one.
func (s *states) pickOfEachPool(d steer.Dice) (ways []Line) {
	for _, pair := range s.pools {
		for _, pool := range [][]*Line{pair.safe, pair.atRisk} {
			if len(pool) > 0 {
				ways = append(ways, *steer.OneOf(d, pool...))
			}
		}
	}
	return ways
}
