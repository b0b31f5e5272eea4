package episode

import (
	"fmt"
	"strings"

	"multipaxos/impl/paxos"
)

// This file records what each move of a schedule has done, such as "n": the next message arrives.
// check replay --explain prints these records, so that a user sees why a move had no effect.

// A Played says what became of one move in a run.
type Played struct {
	Move   byte   // the move's character, or 0 for the walk that follows the list
	After  uint64 // the number of the last event before the move
	Result Result

	node, other paxos.Address // the nodes that were selected
	words       string        // describes the move, with NODE and OTHER in place of those nodes
}

// A Result says whether a move had its effect, and if not, why.
type Result struct {
	Effect Effect
	reason string // for a move that is Done, it may say where the move stopped
}

// An Effect is the class of a Result.
type Effect int

// The effects of a move.
const (
	Done        Effect = iota
	NothingToDo        // for example, no message waits for the node
	Refused            // no protocol could survive the fault, so a failure would be a false alarm
	NotPlayed          // the move is past a limit, or past the end of the run
)

var done = Result{}

func nothingToDo(reason string) Result { return Result{NothingToDo, reason} }
func refused(reason string) Result     { return Result{Refused, reason} }
func notPlayed(reason string) Result   { return Result{NotPlayed, reason} }

// doneIf returns done if a move has found its target, and otherwise says what was missing.
func doneIf(found bool, missing string) Result {
	if !found {
		return nothingToDo(missing)
	}
	return done
}

// String describes the move in one line, such as
//
//	after event 61   n  the next message to N2 arrives (no effect: no message can reach N2)
func (p Played) String() string {
	words := p.words
	if p.Result.reason != "" {
		label := [...]string{NothingToDo: "no effect: ", Refused: "refused: ", NotPlayed: "not played: "}
		words += " (" + label[p.Result.Effect] + p.Result.reason + ")"
	}
	words = strings.NewReplacer("NODE", p.node.String(), "OTHER", p.other.String()).Replace(words)
	return fmt.Sprintf("after event %-4d %c  %s", p.After, max(p.Move, ' '), words)
}
