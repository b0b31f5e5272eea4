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

	// Intro is that of the lesson, during its first part. It is empty if a move has made it untrue.
	Intro string `json:"intro"`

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

	g = Guide{Part: g.Part, Intro: g.Intro, LacksPremise: g.LacksPremise, Resume: commonPrefix(moves, s.moves)}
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
	lacksPremise bool            // see Guide
	usedUp       map[string]bool // the premises that the part's own actions have made false
}

func (w *walk) passParts() {
	for parts := w.script.Parts; w.part < len(parts) && w.holds(parts[w.part].goals); w.part++ {
		w.lacksPremise = true
		clear(w.usedUp)
	}
}

// follow finds the place after a move, and checks the premises of its part.
func (w *walk) follow() {
	w.passParts()
	if w.part == len(w.script.Parts) {
		return
	}

	p := w.script.Parts[w.part]
	isOnRoute := !w.lacksPremise && slices.ContainsFunc(p.actions, w.hasJustMade)
	w.lacksPremise = false
	for _, claim := range p.premises {
		isFalse := !w.isTrue(claim)
		w.usedUp[claim] = isFalse && (w.usedUp[claim] || isOnRoute && p.usedUp[claim])
		w.lacksPremise = w.lacksPremise || isFalse && !w.usedUp[claim]
	}
}

// outcome returns what the previous part has shown, if that is still true.
func (w *walk) outcome() string {
	if p := w.script.Parts[w.part-1]; w.holds(p.goals) && w.holds(p.outcomeClaims) {
		return p.outcome
	}
	return ""
}

// press does what the main button does: it plays the first action of the current part that is still
// possible. It returns the suggestion of that action, or false if there is no such action.
func (w *walk) press() (Guide, bool) {
	for i, a := range w.script.Parts[w.part].actions {
		if w.nextMove(a) == "" {
			continue
		}
		g := w.script.suggest(w.run, w.part, i)
		if w.advance(a, w.script.network) {
			for w.advance(a, w.script.network) {
			}
			return g, true
		}
	}
	return Guide{}, false
}

// texts returns the place, and which of its texts are true now.
func (w *walk) texts() Guide {
	g := Guide{Part: w.part, LacksPremise: w.lacksPremise}
	switch s := w.script; {
	case w.part == len(s.Parts):
		g.LacksPremise = !w.holds(s.outroClaims)
	case w.part > 0:
		g.Outcome = w.outcome()
	case w.holds(s.introClaims):
		g.Intro = s.Intro
	}
	return g
}

// plan replays the moves, and then presses the main button until the lesson ends. It suggests the
// first press. The later ones are the plan of the next position, so the button cannot lead from a
// position that has a plan to one that has none.
func (s *Script) plan(moves []string) (g Guide, canFinish bool) {
	w := &walk{run: newDraft(), script: s, usedUp: map[string]bool{}}
	w.redo(s.setup)
	w.afterMove = w.follow
	w.redo(moves[len(s.setup):])
	shown := w.texts()

	// The reader may have gone back to before the network's moves. If those lead into a later part,
	// its texts are not true yet.
	w.afterMove = w.passParts
	if w.tidy(s.network); w.part != shown.Part {
		shown = Guide{Part: w.part, LacksPremise: true}
	}

	g = shown
	for w.part < len(s.Parts) {
		pressed, isPossible := w.press()
		if !isPossible {
			return g, false
		}
		if g.Label == "" {
			g = pressed
			g.Intro, g.LacksPremise = shown.Intro, shown.LacksPremise
			if g.Action[1] == 0 {
				g.Outcome = shown.Outcome
			}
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
