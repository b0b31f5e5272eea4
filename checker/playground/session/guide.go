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

	// Outcome is what the previous part has shown. It is empty once this part has begun, or if the
	// reader's moves have made it untrue.
	Outcome string `json:"outcome"`

	// LacksPremise says that the reader's moves have made the part's prose and question untrue, or
	// the outro at the end.
	LacksPremise bool `json:"lacksPremise"`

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

	g = Guide{Part: g.Part, LacksPremise: g.LacksPremise, Resume: commonPrefix(moves, s.moves)}
	for n := len(moves) - 1; n > max(g.Resume, len(moves)-maxResumeSearch); n-- {
		if _, canFinish := s.plan(moves[:n]); canFinish {
			g.Resume = n
			break
		}
	}
	return g
}

// A walk is a draft of a run that keeps track of its place in a lesson. It checks the goals after
// every move, so the place is the same for a planned move and for one that the reader has made.
type walk struct {
	*run
	script       *Script
	part         int
	lacksPremise bool // see Guide
}

func (w *walk) passParts() {
	parts := w.script.Parts
	for w.part < len(parts) && w.holds(parts[w.part].goals) {
		w.part, w.lacksPremise = w.part+1, true
	}

	// A goal may hold a few moves before the press of the button ends, so a premise may follow later.
	premises := w.script.outroClaims
	if w.part < len(parts) {
		premises = parts[w.part].premises
	}
	w.lacksPremise = w.lacksPremise && !w.holds(premises)
}

// outcome returns what the previous part has shown, if that is still true.
func (w *walk) outcome() string {
	if w.part > 0 {
		if p := w.script.Parts[w.part-1]; w.holds(p.goals) && w.holds(p.outcomeClaims) {
			return p.outcome
		}
	}
	return ""
}

// press does what the main button does: it plays the first action of the current part that is still
// possible. It returns the guide from before that, or false if there is no such action.
func (w *walk) press() (Guide, bool) {
	for i, a := range w.script.Parts[w.part].actions {
		if w.nextMove(a) == "" {
			continue
		}
		g := w.script.suggest(w.run, w.part, i)
		if g.LacksPremise = w.lacksPremise; i == 0 {
			g.Outcome = w.outcome()
		}
		if w.advance(a, w.script.network) {
			for w.advance(a, w.script.network) {
			}
			return g, true
		}
	}
	return Guide{}, false
}

// plan replays the moves, and then presses the main button until the lesson ends. It suggests the
// first press. The later ones are the plan of the next position, so the button cannot lead from a
// position that has a plan to one that has none.
func (s *Script) plan(moves []string) (g Guide, canFinish bool) {
	w := &walk{run: newDraft(), script: s}
	w.redo(s.setup)
	w.afterMove = w.passParts
	w.redo(moves[len(s.setup):])
	w.tidy(s.network)

	g = Guide{Part: w.part, LacksPremise: w.lacksPremise}
	for w.part < len(s.Parts) {
		pressed, isPossible := w.press()
		if !isPossible {
			return g, false
		}
		if g.Label == "" {
			g = pressed
		}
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
