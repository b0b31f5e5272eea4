package line

import (
	"context"
	"strings"
	"time"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/episode/fuzzinput"
	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/sim"
)

// A Result is what [Find] has found.
type Result struct {
	// Best fails like the run that was found, or is nil. It has a wrong response if the search has
	// found such a line, and is otherwise as short as possible.
	Best *Trial

	// Harm is a short run with a wrong response, or nil. Unlike Best, it may have another first
	// failure, and need not be fit to type.
	Harm *runs.Run

	Spent int // the cost, in the units of shrink.Cost
}

// A search is the state of one call of Find.
type search struct {
	Result
	harmSize int // estimates how much of Harm remains after shrinking

	found  *runs.Outcome
	goal   level // the search ends soon after Best shows this much
	dice   steer.Dice
	states states
	failed []Line // shortened lines that fail

	ctx      context.Context
	options  shrink.Options
	finishAt int // unless it is 0, the search ends when Spent reaches this
	err      error
}

func newSearch(ctx context.Context, found *runs.Outcome, wantsHarm bool, o shrink.Options) *search {
	s := &search{found: found, goal: anyFailure, dice: steer.NewDice(1), ctx: ctx, options: o}
	if !found.SkipValidation {
		s.finishAt = patience
	}
	if wantsHarm {
		s.goal = wrongResponse
	}
	return s
}

const (
	// patience is the cost after which a search ends if no line has failed alike. A wrong step shows
	// at once, or needs a state that only a walk reaches. Without trace validation, only harm shows,
	// which takes longer.
	patience = 1_000_000

	polish = 300_000 // the cost of looking for a shorter line, once one shows enough
)

// Find searches for a line that fails like found, within o.Budget. The lines run with the code and
// the checks of found. With wantsHarm, the search goes on until a client gets a wrong response;
// otherwise Result.Harm is nil. An error means that ctx is done, or that a step did not return, and
// the Result then has what was found before.
func Find(ctx context.Context, found *runs.Outcome, wantsHarm bool, o shrink.Options) (Result, error) {
	s := newSearch(ctx, found, wantsHarm, o)
	for s.hasBudget() {
		before := s.rank(s.Best)
		t := s.run(s.next())
		if t != nil && t.Outcome.WrongResponse() != nil && !t.matches && s.Best != nil {
			// The bug strikes in several places. Let it first strike where it was found.
			t = s.run(t.with(s.Best.on(t.Cluster).Moves, []string{"m", "h"}, t.Moves))
		}
		if s.isWorthShortening(t, before) {
			s.failed = append(s.failed, s.shorten(t))
		}
	}
	return s.Result, s.err
}

func (s *search) hasBudget() bool {
	if s.err == nil {
		s.err = s.ctx.Err()
	}
	return s.err == nil && s.Spent < s.options.Budget && (s.finishAt == 0 || s.Spent < s.finishAt)
}

// rank says how good a trial is as the line of the report. t may be nil.
func (s *search) rank(t *Trial) level {
	if t == nil || !t.matches {
		return nothing
	}
	if shown := levelOf(t.Outcome); shown >= s.goal {
		return s.goal
	}
	return anyFailure
}

// isWorthShortening reports whether to spend dozens of runs on a trial. That is so for the first
// one of each rank and for a new Best, and ever more seldom for others.
func (s *search) isWorthShortening(t *Trial, bestBefore level) bool {
	switch rank := s.rank(t); {
	case rank == nothing || rank < bestBefore:
		return false
	case rank > bestBefore || t == s.Best:
		return true
	case rank == s.goal:
		return s.dice.OneIn(4)
	}
	return s.dice.OneIn(1 + 8*len(s.failed)*len(s.failed))
}

// next returns a new line, or a variation of one that has got somewhere.
func (s *search) next() Line {
	parents := s.states.pickOfEachPool(s.dice)
	if len(s.failed) > 0 {
		parents = append(parents, steer.OneOf(s.dice, s.failed...))
	}
	if s.dice.OneIn(len(parents) + 1) {
		return randomLine(s.dice, s.found)
	}
	return vary(s.dice, steer.OneOf(s.dice, parents...))
}

// run runs a line, and keeps what it shows. It returns nil if the line cannot be run.
func (s *search) run(l Line) *Trial {
	t := &Trial{Line: l}
	moves, err := fuzzinput.ParseSchedule([]byte(strings.ReplaceAll(l.String(), " ", "")))
	if err != nil {
		return nil // it is too long
	}
	var reached [][]state // after each move
	moves.Narrate = func(p episode.Played) { t.played = append(t.played, p) }
	moves.AfterMove = func(v sim.View) { reached = append(reached, statesOf(v)) }
	if t.Outcome, s.err = s.withChecks(moves.AsRun()).Do(nil); s.err != nil {
		return nil
	}
	t.matches = failsAlike(t.Outcome, s.found)
	s.states.note(s.dice, t, reached)
	s.offer(t)

	o := t.Outcome
	s.Spent += shrink.Cost(2, o.Steps+o.Probes.Steps+len(o.Acts), !o.SkipValidation)
	if s.options.Progress != nil {
		s.options.Progress(shrink.Result{Spent: s.Spent, Budget: s.options.Budget})
	}
	return t
}

// shortWait is the time after which a stuck run ends, unless the search is for a stuck run.
const shortWait = 5 * time.Second

// withChecks gives a line's run the code and the checks of the failure, without the slow checks
// that cannot matter.
func (s *search) withChecks(r runs.Run) runs.Run {
	r.Roles = s.found.Roles
	r.Checks = s.found.Checks
	r.SkipExplanation = true
	r.Watchdog.Hurry = s.ctx.Done()
	cause := runs.CheckOf(s.found.Cause())
	r.SkipLinearizability = cause != runs.Linearizability && cause != "Invariant" // each response is still checked
	if cause != "Liveness" && cause != "Budget" && cause != sim.Progress {
		r.HealWithin = shortWait
	}
	return r
}

// offer keeps a trial if it is the best so far.
func (s *search) offer(t *Trial) {
	o := t.Outcome
	size := 50*o.Nodes + 20*o.Stats.Calls + o.Steps
	if s.goal == wrongResponse && o.WrongResponse() != nil && (s.Harm == nil || size < s.harmSize) {
		if s.Best == nil && s.Harm == nil {
			s.finishAt = s.Spent + patience // short lines do reach the bug, so wait once more
		}
		s.Harm, s.harmSize = new(o.Run), size
		s.Harm.Checks = s.found.Checks
		s.Harm.HealWithin = 0
	}
	rank, best := s.rank(t), s.rank(s.Best)
	if rank > nothing && t.isUsable() && (rank > best || rank == best && t.weight() < s.Best.weight()) {
		s.Best = t
		if rank > best {
			s.finishAt = 0
		}
		if rank > best && rank == s.goal {
			s.finishAt = s.Spent + polish
		}
	}
}
