package session

import (
	"slices"
	"strings"

	"multipaxos/impl/scenario"
)

// This file compares a run with a bug to the same moves on the correct code. Each is a program of
// its own, so the page carries an outline from the one to the other.

// An Effect is a move with all that it has done.
type Effect struct {
	Move  string   `json:"move"`
	Text  string   `json:"text"`
	Lines []string `json:"lines"` // its writes, messages and responses, and then its node's roles
}

// A Comparison says what the correct code makes of a run's moves.
type Comparison struct {
	Survives bool `json:"survives"` // it breaks no rule, and responds to every waiting client

	// The first move with different effects, or 0. It may belong to the recovery after the run.
	Position int    `json:"position"`
	With     string `json:"with"`
	Without  string `json:"without"`
}

// outlinedRecovery is the number of moves of the recovery that an outline includes. A bug about
// progress may only show in what a node fails to do then.
const outlinedRecovery = 300

// outline returns the effects of the moves, and of the recovery after them.
func outline(moves []string) (effects []Effect) {
	recovered := newDraft()
	recovered.redo(moves)
	recovered.maxMoves = min(maxMoves, len(moves)+outlinedRecovery)
	_ = recovered.command("recover") // only its moves matter

	r := newRun()
	for _, move := range recovered.moves {
		effects = append(effects, r.effectOf(move))
	}
	return effects
}

func (r *run) effectOf(move string) Effect {
	before := len(r.moves)
	output, _ := r.commandWithOutput(move)
	if len(r.moves) == before {
		return Effect{Move: move, Text: "There is no such message or timer."}
	}

	step := r.steps[before]
	e := Effect{Move: move, Text: step.Text, Lines: strings.Split(output, "\n")}
	for _, m := range r.world.Members {
		if m.Node != nil && m.Address.String() == step.Node {
			for _, role := range m.Node.Roles() {
				e.Lines = append(e.Lines, scenario.Describe(role))
			}
		}
	}
	return e
}

// compare plays an outline, of which the first n moves are the reader's.
func compare(effects []Effect, n int) *Comparison {
	c, r := new(Comparison), newRun()
	for i, with := range effects {
		without := r.effectOf(with.Move)
		if c.Position == 0 && !slices.Equal(with.Lines, without.Lines) {
			c.Position, c.With, c.Without = i+1, with.Text, without.Text
			if with.Text == without.Text {
				c.With += " " + describeSurplus(with.Lines, without.Lines)
				c.Without += " " + describeSurplus(without.Lines, with.Lines)
			}
		}
		if i+1 == n {
			_, isStuck := r.checkProgress()
			c.Survives = len(r.violations) == 0 && !isStuck
		}
		if i+1 >= n && c.Position != 0 {
			break
		}
	}
	return c
}

// describeSurplus quotes the first line that the others lack, for steps whose sentences are equal.
func describeSurplus(lines, others []string) string {
	for _, line := range lines {
		if !slices.Contains(others, line) {
			return "In detail: " + strings.TrimSpace(line)
		}
	}
	return ""
}
