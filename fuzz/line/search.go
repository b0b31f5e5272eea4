package line

import (
	"context"
	"math"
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
// The loop draws a line, runs it, and shortens it if it shows something. A line's rank has two bits
// for that: alike if it fails like the run that was found, and harmful if a client gets a wrong
// response. All costs are in the units of shrink.Cost.

// A Search looks for a line that fails like a given run.
type Search struct {
	// Best fails like the run that was found, or is nil. It has a wrong response if the search has
	// found such a line, and is otherwise as short as possible.
	Best *Trial

	// Harm has a short run with a wrong response, or is nil. Unlike Best, it may have another first
	// failure, and need not be fit to type.
	Harm *Trial

	Spent int // the cost so far

	found     *runs.Outcome
	goal      rank                        // the search ends soon after Best has this rank
	endAt     int                         // the cost at which it then ends
	author    author                      // draws and varies the lines
	states    states                      // a short line for each state that was reached
	shortened [alikeAndHarmful + 1][]Line // the lines that were shortened, by their rank

	ctx     context.Context
	options shrink.Options
	err     error
}

// NewSearch returns a search for a line that fails like found. The lines run with the code and the
// checks of found. Without wantsHarm, the search ignores wrong responses, and Harm stays nil.
func NewSearch(ctx context.Context, found *runs.Outcome, wantsHarm bool) *Search {
	s := &Search{found: found, goal: alike, endAt: math.MaxInt, ctx: ctx}
	s.author = author{Dice: steer.NewDice(1), found: found}
	s.states = states{ways: map[state]*Line{}, pools: map[stage][]*Line{}}
	if wantsHarm {
		s.goal = alikeAndHarmful
	}
	return s
}

// polish is the cost of looking for a shorter line, once one has reached the goal.
const polish = 250_000

// Continue searches until Spent reaches o.Budget, or a line shows all that is wanted. A later call
// with a higher budget goes on from there. An error means that the context is done, or that a step
// did not return. The search then keeps what it has found before.
func (s *Search) Continue(o shrink.Options) error {
	s.options = o
	for s.mayRun(min(o.Budget, s.endAt)) {
		if t := s.run(s.next()); s.isWorthShortening(t) {
			t = s.shorten(t)
			s.shortened[t.rank] = append(s.shortened[t.rank], t.Line)
			s.author.learn(t.Line)
		}
	}
	return s.err
}

// mayRun reports whether the search has met no error, and has spent less than limit.
func (s *Search) mayRun(limit int) bool {
	if s.err == nil {
		s.err = s.ctx.Err()
	}
	return s.err == nil && s.Spent < limit
}

// next returns a new line, or a variation of one that has got somewhere.
func (s *Search) next() Line {
	d := s.author.Dice
	onlyAlike, onlyHarmful := s.shortened[alike], s.shortened[harmful]
	if len(onlyAlike) > 0 && len(onlyHarmful) > 0 && d.OneIn(3) {
		// The bug strikes in several places. Let it first strike where it was found.
		return s.author.join(steer.OneOf(d, onlyAlike...), steer.OneOf(d, onlyHarmful...))
	}
	parents := s.states.pickOfEachStage(d, s.goal.has(harmful) && s.Harm == nil)
	for _, lines := range s.shortened {
		if len(lines) > 0 {
			parents = append(parents, steer.OneOf(d, lines...))
		}
	}
	if d.OneIn(min(5, len(parents)+1)) {
		return s.author.newLine()
	}
	return s.author.vary(steer.OneOf(d, parents...))
}

// run runs a line, and keeps what it shows. A line that cannot be run is useless.
func (s *Search) run(l Line) *Trial {
	t := &Trial{Line: l}
	moves, err := fuzzinput.ParseSchedule([]byte(strings.ReplaceAll(l.String(), " ", "")))
	if err != nil {
		return t // it is too long
	}
	var reached [][]state // after each move
	moves.Narrate = func(p episode.Played) { t.played = append(t.played, p) }
	moves.AfterMove = func(v sim.View) { reached = append(reached, statesOf(v)) }
	o, err := s.withChecks(moves.AsRun()).Do(nil)
	if s.err = err; err != nil {
		return t
	}
	s.Spent += shrink.Cost(2, o.Steps+len(o.Acts), !o.SkipValidation) + o.Probes.Steps
	o.Checks = s.found.Checks // for whoever repeats the run
	o.HealWithin = 0
	t.Outcome = o
	if failsAlike(o, s.found) {
		t.rank |= alike
	}
	if s.goal.has(harmful) && o.WrongResponse() != nil {
		t.rank |= harmful
	}
	s.states.note(s.author.Dice, t, reached)
	s.keep(t)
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

// keep makes a trial the Harm or the Best, if it is better than the one so far.
func (s *Search) keep(t *Trial) {
	if t.rank.has(harmful) && (s.Harm == nil || t.runSize() < s.Harm.runSize()) {
		s.Harm = t
	}
	if t.rank.has(alike) && t.isUsable() && (s.Best == nil || t.isBetterThan(s.Best)) {
		s.Best = t
		if t.rank == s.goal {
			s.endAt = min(s.endAt, s.Spent+polish)
		}
	}
}

// isWorthShortening reports whether to spend dozens of runs on a trial. That is so for the first
// one of each rank and for a new Best, and ever more seldom for others.
func (s *Search) isWorthShortening(t *Trial) bool {
	n := len(s.shortened[t.rank])
	if t.rank != s.goal {
		n = 8 * n * n * n // lines below the goal are only parents, and a few of them are enough
	}
	return t.rank != useless && (t == s.Best || s.author.OneIn(1+n))
}

// shorten simplifies the cluster and deletes moves, while the line shows as much. It may exceed the
// budget by half, because a line that is found at the last moment must be readable too.
func (s *Search) shorten(best *Trial) *Trial {
	limit := s.Spent + s.options.Budget/2
	hasBudget := func() bool { return s.mayRun(limit) }
	try := func(l Line) bool {
		if !hasBudget() || l.String() == best.String() {
			return false
		}
		t := s.run(l)
		isBetter := t.isBetterThan(best)
		if isBetter {
			best = t
		}
		return isBetter
	}
	deliverAll, bringUp := []string{"."}, []string{bootstrap}
	for before := (*Trial)(nil); best != before; { // until a round changes nothing
		before = best
		try(best.withoutIdleMoves())
		size, variant, settings := best.Cluster[:1], best.Cluster[1:2], best.Cluster[2:]
		for _, cluster := range []string{"2b00", "3b00", size + "b00", size + variant + "00", "3" + variant + settings} {
			try(best.on(cluster))
		}
		ddmin.ReduceBackward(best.Moves, hasBudget, func(moves []string) ([]string, bool) {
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
	return best
}
