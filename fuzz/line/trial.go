package line

import (
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
)

// This file judges the run of one line, a short schedule that a user can type: whether it fails
// like the run that was found, how much it shows, and how easy it is to read.

// A Trial is a line, and what its run has shown.
type Trial struct {
	Line
	Outcome *runs.Outcome

	played []episode.Played // one for each move and for the final $; none if a node fails as it starts
	rank   rank
}

// A rank says what a run shows. A higher rank is better.
type rank int

const (
	useless         rank = 0
	alike           rank = 1 // its first failure is like the one that was found
	harmful         rank = 2 // a client gets a wrong response
	alikeAndHarmful      = alike | harmful
)

func (r rank) has(part rank) bool { return r&part != 0 }

// failsAlike reports whether two runs have the same first failure: a wrong step with the same
// action and field, or else the same property. Otherwise a line might show a second bug.
func failsAlike(a, b *runs.Outcome) bool {
	x, y := a.WrongStep(), b.WrongStep()
	if x == nil || y == nil {
		return a.Cause() == b.Cause()
	}
	return x.Action == y.Action && x.Conjunct == y.Conjunct && fieldOf(x) == fieldOf(y)
}

// fieldOf returns the wrong field of a role or a message, without slots, nodes and inner parts: for
// scout.votes[7].ballot_num, that is scout.votes.
func fieldOf(step *refine.Verdict) string {
	parts := strings.Split(keys.ReplaceAllString(step.Field, ""), ".")
	return strings.Join(parts[:min(2, len(parts))], ".")
}

var keys = regexp.MustCompile(`\[[^]]*]|\d+`)

// FailsInRecovery reports whether nothing is wrong until the moves have ended. Such a line repeats
// the failure, but its moves need not explain it.
func (t *Trial) FailsInRecovery() bool {
	first := t.Outcome.Failures[0]
	if first.Event == 0 { // a wrong step precedes all events; other checks judge the finished run
		return first.Step == nil
	}
	return len(t.played) > 0 && first.Event > t.played[len(t.Moves)].After
}

// isUsable reports whether FuzzSchedule would accept the line as a starting input.
func (t *Trial) isUsable() bool {
	isRefused := func(p episode.Played) bool { return p.Result.Effect == episode.Refused }
	return len(t.String()) <= episode.MaxMoves && !slices.ContainsFunc(t.played, isRefused)
}

// mayBeRefused reports whether the line takes a disk or a member away after its wrong step. The
// fixed code is in another state by then, in which the fault model might refuse that move.
func (t *Trial) mayBeRefused() bool {
	const refusable = "wvrj" // wipe, bring back a previous disk, remove, join
	wrong := t.Outcome.WrongStep()
	return wrong != nil && slices.ContainsFunc(t.played, func(p episode.Played) bool {
		return p.After >= wrong.Seq && strings.IndexByte(refusable, p.Move) >= 0
	})
}

// withoutIdleMoves returns the line without the moves that had no effect.
func (t *Trial) withoutIdleMoves() Line {
	l := t.with()
	for i, p := range t.played[:min(len(t.played), len(t.Moves))] {
		if p.Result.Effect == episode.Done {
			l.Moves = append(l.Moves, t.Moves[i])
		}
	}
	return l
}

// isBetterThan reports whether t shows more than other, or shows as much and is easier to read.
func (t *Trial) isBetterThan(other *Trial) bool {
	return t.rank > other.rank || t.rank == other.rank && t.weight() < other.weight()
}

// runSize estimates how much of the trial's run remains after shrinking.
func (t *Trial) runSize() int { return 50*t.nodes() + 20*t.Outcome.Stats.Calls + t.Outcome.Steps }

// weight estimates how much there is to read, and to doubt, in characters of the line.
func (t *Trial) weight() int {
	weight := len(t.String()) + 2*t.nodes()
	if t.Cluster[1:] != "b00" { // not the plain bank
		weight += 8
	}
	if t.FailsInRecovery() {
		weight += 12
	}
	if t.mayBeRefused() {
		weight += 20
	}
	return weight
}
