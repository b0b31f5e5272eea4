package stategraph

// This file computes the steps of a single node, by calling the actions of the Go specification.
// Those calls are the slow part of a search, so their results are cached, as transitions.
//
// The search needs moves, which are the steps of a cell: a node with all the messages sent to it.
// But a step reads at most one message. So a transition depends only on the node and that message,
// and serves every cell that has both. Nodes, messages and sets of them are given by numbers, which
// the interner w.in assigns under its lock.

import (
	"slices"
	"strings"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/model"
)

// A transition is a node's step with one message, or without any.
type transition struct {
	move          // complete but for the next cell, unreduced, which appendMoves sets
	node uint32   // the node after the step
	own  []uint32 // the messages that it sends to itself
}

// noMessage is the message number of a step that receives none.
const noMessage = ^uint32(0)

// transitions returns the transitions of a node with a message.
func (w *worker) transitions(node, message uint32) []transition {
	return intern.Memoize(&w.transitionCache, [2]uint32{node, message}, func() (list []transition) {
		at := locked(w.in, func() *model.Cell {
			at := &model.Cell{Node: w.in.nodeAt[node]}
			if message != noMessage {
				at.Inbox = []*model.Message{w.in.messageAt[message]}
			}
			return at
		})
		for i, a := range w.actions {
			needsMessage, hasMessage := strings.HasPrefix(a.Name, "Receive"), message != noMessage
			if needsMessage != hasMessage {
				continue
			}
			a.Moves(w.c, at, func(m model.Move) {
				t := locked(w.in, func() transition {
					return w.transition(i, w.in.node(&m.After), w.in.inbox(m.After.Out),
						w.in.answerSet(m.After.Answers))
				})
				t.violated = w.violatedStepInvariant(at.Node, &m.After, a.Crash)
				list = append(list, t)
			})
		}
		return list
	})
}

// transition returns a transition from its parts. It notes the number of a read that the step
// begins or resumes, and groups the messages by receiver. messages is ascending. The caller holds
// the lock.
func (w *worker) transition(action int, node uint32, messages []uint32, answers uint32) transition {
	a, x := w.actions[action], w.in.nodeAt[node]
	t := transition{node: node, move: move{action: uint16(action), crash: a.Crash, answers: answers}}
	switch a.Name {
	case "Read", "ResumeRead":
		t.reads, t.resumes = x.Replica.Reading, a.Name == "ResumeRead"
	case "AskAhead":
		if len(messages) > 0 { // the step sends only Asks, all with the number of the read
			t.reads = w.in.messageAt[messages[0]].Number
		}
	}
	for i, n := range w.c.Nodes {
		var set []uint32
		for _, id := range messages {
			if w.in.messageAt[id].To == n {
				set = append(set, id)
			}
		}
		if n == x.Self {
			t.own = set
		} else if len(set) > 0 {
			t.sent = append(t.sent, outgoing{uint32(i), w.in.set(set)})
		}
	}
	return t
}

// appendMoves appends the moves that result from transitions of a cell's node.
func (w *worker) appendMoves(moves []move, at *cell, transitions []transition) []move {
	return locked(w.in, func() []move {
		for i := range transitions {
			t, inbox := &transitions[i], at.inbox
			if len(t.own) > 0 {
				inbox = sortedSet(slices.Concat(inbox, t.own))
			}
			t.move.unreduced = w.in.cell(t.node, inbox)
			moves = append(moves, t.move)
		}
		return moves
	})
}
