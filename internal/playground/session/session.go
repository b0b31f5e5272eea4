// Package session is the playground without its page: a cluster of package play that the reader
// changes move by move, under the eyes of the trace validator and Porcupine.
//
// A run is nothing but its list of moves, each a command of the scenario language. Undo replays a
// prefix of the list, and a link or a saved scenario contains it. The files, from the bottom up:
//
//	history.go   the clients' calls, and Porcupine's verdict on them
//	narrate.go   one sentence for each move
//	run.go       a cluster and its checkers
//	findings.go  what the checkers found, in words
//	script.go    reading and writing scenarios
//	view.go      what the page draws
//	session.go   the page's requests
package session

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Request is an instruction from the page.
type Request struct {
	// Op is one of:
	//
	//	open     begin with Script, Run and Goal
	//	command  play Line
	//	message  apply Verb to the message ID
	//	timer    fire the timer ID
	//	follow   make the script's next move
	//	seek     go back or forward to Position
	//	save     return the run as a scenario, for the bug Bug
	Op string `json:"op"`

	Script   string `json:"script"` // the scenario of a lesson or a challenge, if any
	Run      string `json:"run"`    // a scenario, or only its commands; empty for the script's setup
	Goal     string `json:"goal"`   // the rule that a challenge is about
	Line     string `json:"line"`
	Verb     string `json:"verb"`
	ID       uint64 `json:"id"`
	Position int    `json:"position"`
	Bug      string `json:"bug"`
}

// A Response answers a Request. It has a View whenever a run is open, also after an error.
type Response struct {
	Error    string  `json:"error,omitempty"`
	View     *View   `json:"view,omitempty"`
	Script   *Script `json:"script,omitempty"`   // after open
	Skipped  int     `json:"skipped,omitempty"`  // after open: the commands of Run that did not apply
	Scenario string  `json:"scenario,omitempty"` // after save
}

// A Session is one reader's run. The zero value awaits the request "open".
type Session struct {
	run    *run
	undone []string // the moves after those of run, for redo
	script *Script
	start  int // the number of moves that set up the run, and cannot be undone
	goal   string
}

// Handle carries out a request.
func (s *Session) Handle(q Request) Response {
	var resp Response
	var err error
	switch {
	case q.Op == "open":
		if resp.Skipped, err = s.open(q); err == nil {
			resp.Script = s.script
		}
	case s.run == nil:
		err = errors.New("no run is open")
	case q.Op == "command":
		err = s.play(q.Line)
	case q.Op == "message":
		err = s.playMessage(q.Verb, q.ID)
	case q.Op == "timer":
		err = s.fire(q.ID)
	case q.Op == "follow":
		err = s.follow()
	case q.Op == "seek":
		s.seek(q.Position)
	case q.Op == "save":
		resp.Scenario = save(s.run.moves, q.Bug)
	default:
		err = fmt.Errorf("unknown request %q", q.Op)
	}

	if err != nil {
		resp.Error = err.Error()
	}
	if s.run != nil {
		resp.View = s.view()
	}
	return resp
}

// open replaces the session. After an error, the old one remains.
func (s *Session) open(q Request) (skipped int, err error) {
	next := Session{goal: q.Goal}
	if q.Script != "" {
		if next.script, _, err = load(q.Script); err != nil {
			return 0, err
		}
		next.start = next.script.Setup
	}

	if q.Run == "" && next.script != nil {
		next.run = replay(next.script.moves[:next.start])
	} else {
		loaded, r, err := load(q.Run)
		if err != nil {
			return 0, err
		}
		next.run, skipped = r, loaded.Skipped
	}
	next.start = max(min(next.start, next.followed()), next.run.base())
	*s = next
	return skipped, nil
}

// play plays a command. One that breaks a safety rule is no error: the view reports that.
func (s *Session) play(line string) error {
	before := len(s.run.moves)
	err := s.run.command(line)
	if errors.As(err, new(limitError)) {
		s.run = replay(s.run.moves) // the command stopped halfway
		return err
	}
	if len(s.run.moves) == before {
		return err
	}
	s.undone = nil
	return nil
}

func (s *Session) playMessage(verb string, id uint64) error {
	words := s.run.world.SelectMessage(id)
	if words == "" {
		return errors.New("that message is no longer in flight")
	}
	return s.play(verb + " " + words)
}

func (s *Session) fire(id uint64) error {
	for _, m := range s.run.world.Members {
		for _, t := range m.Alarms {
			if s.run.alarms[nodeTimer{m.Address, t}].id == id {
				return s.play("fire " + s.run.world.SelectTimer(m, t))
			}
		}
	}
	return errors.New("that timer is no longer set")
}

// followed returns the number of moves with which both the run and the script begin.
func (s *Session) followed() (n int) {
	if s.script == nil {
		return 0
	}
	for n < len(s.run.moves) && n < len(s.script.moves) && s.run.moves[n] == s.script.moves[n] {
		n++
	}
	return n
}

func (s *Session) follow() error {
	n := s.followed()
	if s.script == nil || n < len(s.run.moves) || n == len(s.script.moves) {
		return errors.New("the script has no next move from here")
	}
	return s.play(s.script.moves[n])
}

// seek undoes or redoes moves, until the given number of them is done.
func (s *Session) seek(position int) {
	all := slices.Concat(s.run.moves, s.undone)
	position = min(max(position, s.start), len(all))
	if position < len(s.run.moves) {
		s.run = newRun()
	}
	s.run.redo(all[len(s.run.moves):position])
	s.undone = all[position:]
}

// verbOf returns the first word of a move.
func verbOf(move string) string {
	verb, _, _ := strings.Cut(move, " ")
	return verb
}
