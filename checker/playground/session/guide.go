package session

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/scenario"
)

// This file finds the reader's place in a script, and what to suggest there. Both follow from the
// run's moves alone, so they survive an undo and a link.
//
// A script's texts describe its own run, and almost any other move makes some sentence false. So
// they are shown only if the reader has made the script's first moves, in any order that gives the
// same state. Another order may cause further messages, which the reader must have delivered too.

// A Route says how a run relates to a script.
type Route string

// The routes. Only OnPath shows the script's texts.
const (
	OnPath    Route = "on-path"
	Reordered Route = "reordered" // a move came early, and the skipped moves lead back to the path
	Left      Route = "left"
	Foreign   Route = "foreign" // the run has another setup than the script
)

// A Guide is the reader's place in a script.
type Guide struct {
	Route Route `json:"route"`

	// Part is the index of the current part, or the number of parts at the end.
	Part int `json:"part"`

	// The suggested action. Label is empty at the end, and if the reader has left the script.
	Label    string   `json:"label"`
	Verb     string   `json:"verb"`     // what it does to Messages
	Messages []uint64 `json:"messages"` // the messages in flight to which it applies
	Node     string   `json:"node"`     // the node to which it applies, if it is not about messages

	// Before the first move of a part, these have the lesson's intro, or the previous part's outcome.
	Intro   string `json:"intro"`
	Outcome string `json:"outcome"`

	Resume int `json:"resume"` // if the reader has left, the last position on the path
}

// A place is a position on a path, or on the way back to it.
type place struct {
	route   Route
	ahead   path // the moves that the reader has not made, in the path's order
	isFirst bool // the reader has made all moves of the earlier parts, and none of the current part
}

// commonPrefix returns the number of moves with which both lists begin.
func commonPrefix(a, b []string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

func (s *Script) guide(r *run) Guide {
	at := s.locate(r.moves)
	g := Guide{Route: at.route}
	switch at.route {
	case Foreign:
		return g
	case Left:
		g.Resume = s.lastOnPath(r.moves)
		g.Part = s.partOf(s.locate(r.moves[:g.Resume]))
		return g
	}

	g.Part = s.partOf(at)
	switch {
	case len(at.ahead) == 0:
		return g
	case at.isFirst && g.Part == 0:
		g.Intro = s.Intro
	case at.isFirst:
		g.Outcome = s.Parts[g.Part-1].outcome
	}

	next := at.ahead[0]
	if next.isNetwork { // the reader has gone back to the middle of the network's moves
		g.Label = "Go on"
		return g
	}
	ids, messages := r.messagesOf(next.command)
	g.Label, g.Verb, g.Messages = labelOf(next.command, messages), messageVerb(next.command), slices.Compact(ids)
	if !isAboutMessages(next.command) {
		g.Node = strings.Fields(next.move)[1]
	}
	return g
}

func (s *Script) partOf(at place) int {
	if len(at.ahead) == 0 {
		return len(s.Parts)
	}
	return at.ahead[0].part
}

// lastOnPath returns the last position of a run that is on the path, and at which the reader acts.
func (s *Script) lastOnPath(moves []string) int {
	for n := len(moves) - 1; n > len(s.setup); n-- {
		if at := s.locate(moves[:n]); at.route == OnPath && (len(at.ahead) == 0 || !at.ahead[0].isNetwork) {
			return n
		}
	}
	return len(s.setup)
}

// locate returns the place that a run's moves reach.
func (s *Script) locate(moves []string) place {
	if commonPrefix(moves, s.setup) < len(s.setup) {
		return place{route: Foreign}
	}
	best := place{route: Left}
	for _, p := range s.paths {
		if at := p.locate(s.setup, moves[len(s.setup):]); at.route == OnPath {
			return at
		} else if best.route == Left {
			best = at
		}
	}
	return best
}

// locate finds the reader's moves, which follow the setup, among those of the path.
func (p path) locate(setup, moves []string) place {
	isMade := make([]bool, len(p))
	reached := 0 // the length of the path up to the last of its moves that the reader has made
	hasFurtherMessages := false
	for _, move := range moves {
		i := 0
		for i < len(p) && (isMade[i] || withoutOrdinal(p[i].move) != withoutOrdinal(move)) {
			i++
		}
		switch {
		case i < len(p):
			isMade[i], reached = true, max(reached, i+1)
		case verbOf(move) == "deliver":
			hasFurtherMessages = true
		default:
			return place{route: Left}
		}
	}

	var skipped path
	for i, m := range p[:reached] {
		if !isMade[i] {
			skipped = append(skipped, m)
		}
	}
	switch {
	case hasFurtherMessages && len(skipped) > 0,
		!reachSameState(setup, slices.Concat(moves, skipped.moves()), p[:reached].moves(), p[reached:].moves()):
		return place{route: Left}
	case len(skipped) > 0:
		return place{route: Reordered, ahead: slices.Concat(skipped, p[reached:])}
	}
	isFirst := reached == 0 || reached < len(p) && p[reached].part != p[reached-1].part
	return place{route: OnPath, ahead: p[reached:], isFirst: isFirst}
}

func (p path) moves() (moves []string) {
	for _, m := range p {
		moves = append(moves, m.move)
	}
	return moves
}

// reachSameState reports whether two lists of moves are possible after the setup, and have the same
// result. The state omits timers and other details that no text mentions, so the rest of the path
// must have the same result too.
func reachSameState(setup, a, b, rest []string) bool {
	if slices.Equal(a, b) {
		return true
	}
	first, second, further := newDraft(), newDraft(), len(a)-len(b)
	agreeAfter := func(a, b []string) bool {
		first.redo(a)
		second.redo(b)
		return len(first.moves) == len(second.moves)+further && first.state() == second.state()
	}
	return agreeAfter(slices.Concat(setup, a), slices.Concat(setup, b)) && agreeAfter(rest, rest)
}

// withoutOrdinal removes the word by which a move selects one of several similar messages, because
// that word depends on the order of the moves.
func withoutOrdinal(move string) string {
	move, _, _ = strings.Cut(move, " nth=")
	return move
}

// state describes the nodes, the messages in flight and the calls, without the order in which they
// came about.
func (r *run) state() string {
	var lines []string
	for _, m := range r.world.Members {
		if m.Node == nil {
			continue
		}
		for _, role := range m.Node.Roles() {
			lines = append(lines, m.Address.String()+" "+scenario.Describe(role))
		}
	}
	for _, e := range r.world.Flight {
		lines = append(lines, e.String())
	}
	calls, _ := r.world.Calls()
	for _, c := range calls {
		lines = append(lines, fmt.Sprintf("%v %q %t %q", c.Request, c.Input, c.Answered, c.Output))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
