package session

import (
	"slices"
	"strings"
)

// This file finds the reader's place in a script, and what to suggest there. Both follow from the
// run's moves alone, so they survive an undo and a link.

// A Guide is the reader's place in a script.
type Guide struct {
	// Part is the index of the current part, or the number of parts at the end.
	Part int `json:"part"`

	// The suggested action. Label is empty if the script does not lead to its end from here.
	Label    string   `json:"label"`
	Action   [2]int   `json:"action"`   // the index of its part, and its index there
	Verb     string   `json:"verb"`     // what it does to Messages
	Messages []uint64 `json:"messages"` // the messages in flight to which it applies
	Node     string   `json:"node"`     // the node to which it applies, if it is not about messages

	Resume  int  `json:"resume"`  // without a Label, an earlier position that has one
	Foreign bool `json:"foreign"` // the run has another setup than the script
}

// commonPrefix returns the number of moves with which both lists begin.
func commonPrefix(a, b []string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

func (s *Script) guide(r *run) Guide {
	switch followed := commonPrefix(r.moves, s.moves); {
	case followed < len(s.setup):
		return Guide{Foreign: true}
	case s.isLesson():
		return s.lessonGuide(r.moves)
	case followed < len(r.moves):
		return Guide{Resume: followed}
	}

	// A solution has no goals for its parts, so it can only be followed move by move.
	for i, p := range s.Parts {
		for j, a := range p.actions {
			if a.end > len(r.moves) && r.nextMove(a) != "" {
				return s.suggest(r, i, j)
			}
		}
	}
	return Guide{Part: len(s.Parts)}
}

// maxResumeSearch limits the positions that are tried for Guide.Resume, because each replays the
// run.
const maxResumeSearch = 12

func (s *Script) lessonGuide(moves []string) Guide {
	g, canFinish := s.plan(moves)
	if canFinish {
		return g
	}

	g = Guide{Part: g.Part, Resume: commonPrefix(moves, s.moves)}
	for n := len(moves) - 1; n > max(g.Resume, len(moves)-maxResumeSearch); n-- {
		if _, canFinish := s.plan(moves[:n]); canFinish {
			g.Resume = n
			break
		}
	}
	return g
}

// plan replays the moves, and then tries to finish the lesson with those of its actions that are
// still to be done. It suggests the first of them.
func (s *Script) plan(moves []string) (g Guide, canFinish bool) {
	r, part := newDraft(), 0
	passParts := func() {
		for part < len(s.Parts) && r.holds(s.Parts[part].goals) {
			part++
		}
	}
	r.redo(s.setup)
	for _, move := range moves[len(s.setup):] {
		r.redo([]string{move})
		passParts()
	}
	g.Part = part
	r.tidy(s.network)
	passParts()

	for part < len(s.Parts) {
		current := part
		for i, a := range s.Parts[current].actions {
			if part > current || r.nextMove(a) == "" {
				continue
			}
			if g.Label == "" {
				g = s.suggest(r, current, i)
			}
			for r.advance(a, s.network) {
				passParts()
			}
		}
		if part == current {
			return g, false
		}
	}
	if g.Label == "" {
		g.Part = part
	}
	return g, true
}

func (s *Script) suggest(r *run, part, index int) Guide {
	a := s.Parts[part].actions[index]
	ids, messages := r.messagesOf(a)
	g := Guide{Part: part, Label: labelOf(a, messages), Action: [2]int{part, index}, Verb: a.verb(),
		Messages: slices.Compact(ids)}
	if !a.isAboutMessages() {
		g.Node = strings.Fields(a.move)[1]
	}
	return g
}
