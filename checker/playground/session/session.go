// Package session is the playground without its page: a cluster of package scenario that the reader
// changes move by move, under the eyes of its rules and of the trace validator.
//
// A run is nothing but its list of moves, each a command of the scenario language. Undo replays a
// prefix of the list, and a link or a saved scenario contains it. The files, from the bottom up:
//
//	run.go       a cluster and its validator
//	network.go   the moves that happen by themselves
//	steps.go     what each move has done
//	findings.go  the verdicts, in words
//	scenario.go  reading and writing scenarios
//	script.go    lessons and solutions
//	guide.go     the reader's place in them
//	compare.go   the same moves without the bug
//	ballots.go   the table of a slot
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
	//	own      set whether a node's messages to itself arrive at once, to Own
	//	outline  return the run's Effects
	//	compare  play Effects, of which the reader has made Position moves; it needs no open run
	//	redo     go forward by one move of the reader
	//	seek     go back or forward to Position
	//	save     return the run with its undone moves as a scenario, for the bug Bug
	Op string `json:"op"`

	Script   string   `json:"script"` // the scenario of a lesson or a challenge, if any
	Run      string   `json:"run"`    // a scenario, or only its commands; empty for the script's setup
	Goal     string   `json:"goal"`   // the rule that a challenge is about
	Line     string   `json:"line"`
	Verb     string   `json:"verb"`
	ID       uint64   `json:"id"`
	Position int      `json:"position"`
	Bug      string   `json:"bug"`
	Own      bool     `json:"own"`
	Effects  []Effect `json:"effects"`
}

// A Response answers a Request. Except after outline, it has a View whenever a run is open.
type Response struct {
	Error    string  `json:"error,omitempty"`
	View     *View   `json:"view,omitempty"`
	Script   *Script `json:"script,omitempty"`   // after open
	Skipped  int     `json:"skipped,omitempty"`  // after open: the commands of Run that did not apply
	Scenario string  `json:"scenario,omitempty"` // after save

	More       bool        `json:"more,omitempty"` // after follow: the action has further moves
	Effects    []Effect    `json:"effects,omitempty"`
	Comparison *Comparison `json:"comparison,omitempty"`
}

// A Session is one reader's run. The zero value awaits the request "open".
type Session struct {
	run     *run
	undone  []string // the moves after those of run, for redo
	script  *Script
	start   int // the number of moves that set up the run, and cannot be undone
	goal    string
	network network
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
	case q.Op == "compare":
		resp.Comparison = compare(q.Effects, q.Position)
	case s.run == nil:
		err = errors.New("no run is open")
	case q.Op == "command":
		err = s.play(q.Line)
	case q.Op == "message":
		err = s.playMessage(q.Verb, q.ID)
	case q.Op == "timer":
		err = s.fire(q.ID)
	case q.Op == "follow":
		resp.More, err = s.follow()
	case q.Op == "own":
		s.network.deliversOwn = q.Own
	case q.Op == "outline":
		return Response{Effects: outline(s.run.moves)}
	case q.Op == "redo":
		s.redo()
	case q.Op == "seek":
		s.seek(q.Position)
	case q.Op == "save":
		resp.Scenario = save(slices.Concat(s.run.moves, s.undone), q.Bug, s.goal)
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
	next := Session{run: newRun(), goal: q.Goal, network: network{deliversOwn: true}}
	var setup []string
	if q.Script != "" {
		if next.script, err = readScript(q.Script); err != nil {
			return 0, err
		}
		setup, next.network = next.script.setup, next.script.network
	}

	if q.Run == "" && next.script != nil {
		next.run.redo(setup)
	} else if skipped, err = next.run.load(q.Run); err != nil {
		return 0, err
	}
	next.start = next.run.base()
	if commonPrefix(next.run.moves, setup) == len(setup) {
		next.start = max(next.start, len(setup))
	}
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
	s.run.tidy(s.network)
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

// follow makes the script's next move, and those of the network after it. It reports whether the
// move's action has more moves.
func (s *Session) follow() (more bool, err error) {
	var ahead path
	if s.script != nil {
		ahead = s.script.locate(s.run.moves).ahead
	}
	if len(ahead) == 0 {
		return false, errors.New("the script has no next move from here")
	}

	s.network, s.undone = s.script.network, nil
	first := ahead[0]
	s.run.makeMove(first.move)
	for _, next := range ahead[1:] {
		if !next.isNetwork {
			return next.part == first.part && next.action == first.action, nil
		}
		s.run.makeMove(next.move)
	}
	return false, nil
}

// redo makes the next undone move again, and those of the network after it.
func (s *Session) redo() {
	s.seek(len(s.run.moves) + 1)
	for len(s.undone) > 0 && s.undone[0] == s.run.nextTidyMove(s.network) {
		s.seek(len(s.run.moves) + 1)
	}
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
