package line

import (
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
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
	stage
	slot plan.SlotState
}

// A stage says how far a run has come on its way to a wrong response.
type stage struct {
	hasWrongStep, isAtRisk, hasViolation bool
	isUnlike                             bool // the run has failed, but not like the one that was found
}

// statesOf returns a state for each slot that the nodes execute next.
func statesOf(v sim.View) (list []state) {
	end := plan.EndOf(v)
	for _, slot := range end.Slots {
		list = append(list, state{stage{isAtRisk: slot.Unsafe() || end.Unpromised}, slot})
	}
	return list
}

// states has a short way to each state that a line has reached.
type states struct {
	ways   map[state]*Line
	pools  map[stage][]*Line // the values of ways
	stages []stage           // the keys of pools, in a repeatable order
}

// note adds the states that a trial has reached after each of its moves.
func (s *states) note(d steer.Dice, t *Trial, reached [][]state) {
	wrong, v := t.Outcome.WrongStep(), t.Outcome.Violation()
	isUnsafe := v != nil && t.Outcome.Probed == nil && runs.CheckOf(v.Property) != "Liveness" && v.Property != "Budget"
	var moves []string // the moves so far that had an effect
	for i, list := range reached[:min(len(reached), len(t.Moves))] {
		if t.played[i].Result.Effect != episode.Done {
			continue
		}
		moves = append(moves, t.Moves[i])
		last := t.played[i+1].After // the last event of this move
		for _, key := range list {
			key.hasViolation = isUnsafe && v.Event <= last
			key.hasWrongStep = key.hasViolation || wrong != nil && wrong.Seq <= last
			key.isUnlike = key.hasWrongStep && !t.rank.has(alike)
			s.add(d, key, Line{t.Cluster, moves})
		}
	}
}

// add keeps a way to a state if it is the shortest. A state does not tell everything, so a slightly
// longer way sometimes replaces the known one.
func (s *states) add(d steer.Dice, key state, way Line) {
	known := s.ways[key]
	if known == nil {
		known = new(Line)
		s.ways[key] = known
		if s.pools[key.stage] == nil {
			s.stages = append(s.stages, key.stage)
		}
		s.pools[key.stage] = append(s.pools[key.stage], known)
	} else if longer := len(way.Moves) - len(known.Moves); longer > 4 || longer > 0 && !d.OneIn(8) {
		return
	}
	*known = way
}

// pickOfEachStage returns a random way to each stage, so that each gets the same share of the
// search, however few states it has. An unlike stage is of use only until there is a Search.Harm.
func (s *states) pickOfEachStage(d steer.Dice, withUnlike bool) (ways []Line) {
	for _, stage := range s.stages {
		if withUnlike || !stage.isUnlike {
			ways = append(ways, *steer.OneOf(d, s.pools[stage]...))
		}
	}
	return ways
}
