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
	"multipaxos/internal/ddmin"
)

// This file has the loop of the search for a line, which is a short schedule that a user can type.
// The loop draws a line, runs it, and shortens it if it fails like the run that was found.
//
// A report should not wait for the whole search, so the search has two parts. [Search.Begin] ends
// soon after the first line that fails alike. [Search.Finish] goes on to look for a line in which a
// client gets a wrong response. All costs are in the units of shrink.Cost.

// A Search looks for a line that fails like a given run.
type Search struct {
	// Best fails like the run that was found, or is nil. It has a wrong response if the search has
	// found such a line, and is otherwise as short as possible.
	Best *Trial

	// Harm is a short run with a wrong response, or nil. Unlike Best, it may have another first
	// failure, and need not be fit to type.
	Harm *runs.Run

	Spent int // the cost so far

	found    *runs.Outcome
	goal     level // the search ends soon after Best shows this much
	harmSize int   // estimates how much of Harm remains after shrinking
	dice     steer.Dice
	states   states
	failed   []Line // shortened lines that fail

	ctx      context.Context
	options  shrink.Options
	pauseAt  int // once there is a Best, Begin returns when Spent reaches this
	finishAt int // unless it is 0, the search ends when Spent reaches this
	err      error
}

// NewSearch returns a search for a line that fails like found. The lines run with the code and the
// checks of found. Without wantsHarm, the search ignores wrong responses, and Harm stays nil.
func NewSearch(ctx context.Context, found *runs.Outcome, wantsHarm bool) *Search {
	s := &Search{found: found, goal: anyFailure, dice: steer.NewDice(1), ctx: ctx}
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

	glance = 500_000 // the cost for which Begin looks for a wrong response, once it has a line
	polish = 300_000 // the cost of looking for a shorter line, once one shows enough
)

// Begin searches until shortly after the first line that fails alike, within o.Budget. An error
// means that the context is done, or that a step did not return. The search then keeps what it has
// found before.
func (s *Search) Begin(o shrink.Options) error {
	s.options = o
	for s.hasBudget() && (s.Best == nil || s.Spent < s.pauseAt) {
		s.tryNext()
	}
	return s.err
}

// Finish continues the search until a client gets a wrong response. o.Budget includes the cost of
// Begin, and the errors are the same.
func (s *Search) Finish(o shrink.Options) error {
	s.options = o
	for s.hasBudget() {
		s.tryNext()
	}
	return s.err
}

// tryNext runs one more line, and shortens it if that is worth the cost.
func (s *Search) tryNext() {
	before := s.rank(s.Best)
	t := s.run(s.next())
	if t != nil && t.Outcome.WrongResponse() != nil && !t.matches && s.Best != nil {
		// The bug strikes in several places. Let it first strike where it was found, and then lose
		// all messages (m) and heal all links (h).
		t = s.run(t.with(s.Best.on(t.Cluster).Moves, []string{"m", "h"}, t.Moves))
	}
	if s.isWorthShortening(t, before) {
		s.failed = append(s.failed, s.shorten(t))
	}
}

func (s *Search) hasBudget() bool {
	if s.err == nil {
		s.err = s.ctx.Err()
	}
	return s.err == nil && s.Spent < s.options.Budget && (s.finishAt == 0 || s.Spent < s.finishAt)
}

// rank says how good a trial is as the line of the report. t may be nil.
func (s *Search) rank(t *Trial) level {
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
func (s *Search) isWorthShortening(t *Trial, bestBefore level) bool {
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
func (s *Search) next() Line {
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
func (s *Search) run(l Line) *Trial {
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
	s.keepIfSmallestHarm(t.Outcome)
	s.keepIfBest(t)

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
func (s *Search) withChecks(r runs.Run) runs.Run {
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

// keepIfSmallestHarm makes a run the Harm if it has a wrong response, and promises to shrink best.
func (s *Search) keepIfSmallestHarm(o *runs.Outcome) {
	size := 50*o.Nodes + 20*o.Stats.Calls + o.Steps
	if s.goal != wrongResponse || o.WrongResponse() == nil || s.Harm != nil && size >= s.harmSize {
		return
	}
	if s.Harm == nil {
		s.pauseAt = s.Spent + glance
		if s.Best == nil {
			s.finishAt = s.Spent + patience // short lines do reach the bug, so wait once more
		}
	}
	s.harmSize = size
	s.Harm = new(o.Run)
	s.Harm.Checks = s.found.Checks
	s.Harm.HealWithin = 0
}

// keepIfBest makes a trial the Best if it shows more, or shows as much and is easier to read.
func (s *Search) keepIfBest(t *Trial) {
	rank, best := s.rank(t), s.rank(s.Best)
	switch {
	case rank == nothing || !t.isUsable():
	case rank > best:
		s.Best = t
		s.pauseAt = s.Spent + glance
		s.finishAt = 0
		if rank == s.goal {
			s.finishAt = s.Spent + polish
		}
	case rank == best && t.weight() < s.Best.weight():
		s.Best = t
	}
}

// shorten simplifies the cluster and deletes moves, as long as the line shows as much.
func (s *Search) shorten(best *Trial) Line {
	rank := s.rank(best)
	// try makes l the best if it shows as much, and is easier to read.
	try := func(l Line) bool {
		if !s.hasBudget() || l.String() == best.String() {
			return false
		}
		t := s.run(l)
		isBetter := s.rank(t) >= rank && t.weight() < best.weight()
		if isBetter {
			best = t
		}
		return isBetter
	}
	deliverAll, bringUp := []string{"."}, []string{"1b"}
	for before := (*Trial)(nil); best != before; { // until a round changes nothing
		before = best
		for _, cluster := range simplerClusters(best.Cluster) {
			try(best.on(cluster))
		}
		ddmin.ReduceBackward(best.Moves, s.hasBudget, func(moves []string) ([]string, bool) {
			return moves, try(best.with(moves))
		})
		if best.FailsInRecovery() { // one more move may do the work of the recovery
			_ = try(best.with(best.Moves, deliverAll)) || try(best.with(best.Moves, bringUp))
		}
		for i := 0; i+2 <= len(best.Moves); i++ { // two moves may undo each other, or do the work of one
			head, tail := best.Moves[:i], best.Moves[i+2:]
			_ = try(best.with(head, tail)) || try(best.with(head, deliverAll, tail))
		}
	}
	return best.Line
}

// simplerClusters returns clusters with fewer nodes or plainer settings, the simplest first.
func simplerClusters(cluster string) []string {
	size, variant, settings := cluster[:1], cluster[1:2], cluster[2:]
	return []string{"2" + plainBank, "3" + plainBank, size + plainBank, size + variant + "00", "3" + variant + settings}
}
