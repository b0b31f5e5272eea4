package session

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
)

// A Script is a lesson, or the solution of a challenge. Its text has blocks of scenario commands,
// each ended by "----". The first block sets up the run. In the others, each command is one click,
// and the comments are the prose. Some comments have a mark:
//
//	#? TEXT               a question, asked before the block's commands
//	#+ TEXT, #- TEXT      its right answer, and a wrong one; the comment below each explains it
//	#= TEXT               what the block has shown, once its goal holds
//	#: WORDS              a claim: what the text above says about the cluster, as in "expect WORDS"
//	#: in flight WORDS    a claim that a message with these words is in flight
//	#: leads N1           a claim that the node leads, and knows of no higher ballot
//	#: cut N1 N3          a claim that the link is cut
//	#: made MOVE          a claim that the run has a move that begins so
//	#! drop heartbeats    every Active is lost
//	#! hold own messages  a node's messages to itself wait like any other
//
// In a lesson, the expect commands of a block are its goal. Prefer those that stay true, such as
// "expect sent" and "expect chosen", so that the reader can reach them in any order. Deliveries
// after the goal holds are suggested only if earlier ones no longer apply.
//
// A reader's own route may make a sentence untrue, so each sentence about the cluster needs a goal
// or a claim that backs it. After every move, the guide leaves out the texts whose claims do not
// hold. An outcome also needs the block's goals. The claims before the outcome are the premises of
// the block's prose and question. The block's own commands may use a premise up, as by delivering
// the message that the question is about, and the texts then stay. A claim never keeps the reader
// from going on, so what the answer to a question predicts belongs in the goal.
//
// In a challenge, the first comment describes the bug, and ends with a sentence that states the
// goal. Each later block is a hint and its part of the solution.
type Script struct {
	Intro string `json:"intro"` // the prose before the first block
	Parts []Part `json:"parts"` // the blocks after the first
	Outro string `json:"outro"` // the prose after the last block

	// Own says that a node's messages to itself arrive at once.
	Own bool `json:"own"`

	// Broken says that the script's own moves do not bear out its text, because the code was edited.
	Broken bool `json:"broken"`

	setup       []string // the moves of the first block
	moves       []string // all moves, with those of the setup
	introClaims []string
	outroClaims []string
	network     network
}

// A Part is a block of a script. In a lesson, it ends when its goals hold.
type Part struct {
	Prose    string   `json:"prose"`
	Question string   `json:"question"`
	Choices  []Choice `json:"choices"`

	outcome string // what the part has shown
	actions []action

	// These are the words after "expect" or "#:".
	goals, premises, outcomeClaims []string

	usedUp map[string]bool // the premises that the script's own moves make false before the part ends
}

// A Choice is an answer to a Part's question.
type Choice struct {
	Text   string `json:"text"`
	Right  bool   `json:"right"`
	Reason string `json:"reason"`
}

// An action is a command of a script. It takes one press of a button.
type action struct {
	command string
	end     int // the number of the script's moves after it

	// An action that is not about messages is done once the run has made move this many times.
	move  string
	times int
}

// readScript parses a script, and plays it once to learn its moves.
func readScript(text string) (*Script, error) {
	s := &Script{network: network{deliversOwn: true}}
	var blocks []Part
	var b Part
	prose := &b.Prose // the text that a plain comment continues
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		switch mark, rest, _ := strings.Cut(line, " "); mark {
		case "":
		case "#":
			*prose = strings.TrimSpace(*prose + " " + strings.TrimSpace(rest))
		case "#?":
			b.Question, prose = rest, &b.Question
		case "#+", "#-":
			b.Choices = append(b.Choices, Choice{Text: rest, Right: mark == "#+"})
			prose = &b.Choices[len(b.Choices)-1].Reason
		case "#=":
			b.outcome, prose = rest, &b.outcome
		case "#:":
			if b.outcome == "" {
				b.premises = append(b.premises, rest)
			} else {
				b.outcomeClaims = append(b.outcomeClaims, rest)
			}
		case "#!":
			if err := s.network.set(rest); err != nil {
				return nil, err
			}
		case "expect":
			b.goals = append(b.goals, rest)
		case "----":
			blocks, b, prose = append(blocks, b), Part{}, &b.Prose
		default:
			b.actions = append(b.actions, action{command: line})
		}
	}
	if len(blocks) < 2 {
		return nil, errors.New("a script needs a block for the setup, and at least one more")
	}

	s.Intro, s.Parts, s.Outro, s.Own = blocks[0].Prose, blocks[1:], b.Prose, s.network.deliversOwn
	s.introClaims, s.outroClaims, s.network.dropsBlocked = blocks[0].premises, b.premises, s.isLesson()
	s.rehearse(blocks[0])
	return s, nil
}

func (s *Script) isLesson() bool { return s != nil && len(s.Parts[0].goals) > 0 }

// rehearse plays the script.
func (s *Script) rehearse(setup Part) {
	r := newDraft()
	for _, a := range setup.actions {
		s.Broken = r.command(a.command) != nil || s.Broken
	}
	r.tidy(s.network)
	s.setup = slices.Clone(r.moves)
	s.Broken = s.Broken || !r.holds(setup.premises)

	for n := range s.Parts {
		p := &s.Parts[n]
		s.Broken = s.Broken || !r.holds(p.premises)
		p.usedUp = map[string]bool{}
		r.afterMove = func() {
			for _, claim := range p.premises {
				p.usedUp[claim] = p.usedUp[claim] || !r.isTrue(claim) && !r.holds(p.goals)
			}
		}
		for i := range p.actions {
			if len(p.goals) > 0 && r.holds(p.goals) {
				break // the remaining actions are for a reader who has lost the messages of the first ones
			}
			a, before := &p.actions[i], len(r.moves)
			if !a.isAboutMessages() {
				r.makeMove(a.command)
				if len(r.moves) > before {
					a.move, a.times = r.moves[before], r.count(r.moves[before])
				}
				r.tidy(s.network)
			}
			for r.advance(*a, s.network) {
			}
			a.end = len(r.moves)
			s.Broken = s.Broken || a.end == before
		}
		s.Broken = s.Broken || !r.holds(p.goals) || !r.holds(p.outcomeClaims)
	}
	s.Broken = s.Broken || !r.holds(s.outroClaims)
	s.moves = r.moves
}

func (a action) isAboutMessages() bool {
	return slices.Contains([]string{"deliver", "drop", "settle"}, verbOf(a.command))
}

// messagesOf returns the messages in flight to which an action applies.
func (r *run) messagesOf(a action) (ids []uint64, envelopes []paxos.Envelope) {
	for id, e := range r.messages.All() {
		if r.applies(a, e) {
			ids, envelopes = append(ids, id), append(envelopes, e)
		}
	}
	return ids, envelopes
}

func (r *run) applies(a action, e paxos.Envelope) bool {
	switch words := strings.Fields(a.command); words[0] {
	case "deliver", "drop":
		return scenario.Matches(e, words[1:])
	case "settle":
		isAmong := slices.Contains(words, e.From.String()) && slices.Contains(words, e.To.String())
		return (len(words) == 1 || isAmong) && r.isUp(e.To)
	}
	return false
}

// hasJustMade reports whether the last move is one of an action.
func (r *run) hasJustMade(a action) bool {
	move := r.moves[len(r.moves)-1]
	return move == a.move || r.lastMessage.Message != nil && verbOf(move) == a.verb() && r.applies(a, r.lastMessage)
}

// nextMove returns the command for an action's next move, or "" if nothing of it is left to do.
func (r *run) nextMove(a action) string {
	if ids, _ := r.messagesOf(a); len(ids) > 0 {
		return a.verb() + " " + r.world.SelectMessage(ids[0])
	}
	if r.count(a.move) < a.times {
		return a.move
	}
	return ""
}

func (a action) verb() string { return strings.Replace(verbOf(a.command), "settle", "deliver", 1) }

// advance makes an action's next move, and reports whether there was one.
func (r *run) advance(a action, n network) bool {
	if move := r.nextMove(a); move == "" || !r.makeMove(move) {
		return false
	}
	r.tidy(n)
	return true
}

// canAdvance reports whether an action has a next move. One that is still to be done may have
// become impossible, for example because its timer is no longer set.
func (r *run) canAdvance(a action) bool {
	move := r.nextMove(a)
	if move == "" || a.isAboutMessages() {
		return move != ""
	}
	draft := newDraft()
	draft.redo(r.moves)
	return draft.makeMove(move)
}

func (r *run) count(move string) (n int) {
	for _, m := range r.moves {
		if m == move {
			n++
		}
	}
	return n
}

// holds reports whether all the goals or claims are true now.
func (r *run) holds(claims []string) bool {
	return !slices.ContainsFunc(claims, func(claim string) bool { return !r.isTrue(claim) })
}

func (r *run) isTrue(claim string) bool {
	switch kind, words, _ := strings.Cut(claim, " "); kind {
	case "in":
		return r.nextMove(action{command: "deliver " + strings.TrimPrefix(words, "flight ")}) != ""
	case "leads":
		return slices.ContainsFunc(r.world.Members, func(m *scenario.Member) bool {
			return m.Address.String() == words && m.Node != nil && m.Node.Leader != nil && m.Node.Leader.Leads()
		})
	case "cut":
		return slices.ContainsFunc(r.cuts, func(link [2]string) bool { return link[0]+" "+link[1] == words })
	case "made":
		return slices.ContainsFunc(r.moves, func(move string) bool { return strings.HasPrefix(move, words) })
	}
	return r.command("expect "+claim) == nil
}

// labelOf returns the text of the button that plays an action on these messages.
func labelOf(a action, messages []paxos.Envelope) string {
	switch words := strings.Fields(a.command); {
	case a.command == "settle":
		return "Deliver everything"
	case words[0] == "settle" && len(words) == 2:
		return fmt.Sprintf("Deliver %s’s messages to itself", words[1])
	case words[0] == "settle":
		return "Deliver everything between " + strings.Join(words[1:], " and ")
	case words[0] == "deliver":
		return "Deliver " + describeMessages(messages)
	case words[0] == "drop":
		return "Drop " + describeMessages(messages)
	case words[1] == "times":
		return fmt.Sprintf("Fire %s’s timer %s times", words[3], words[0])
	case words[0] == "invoke":
		input, _ := strconv.Unquote(strings.Join(words[3:], " "))
		return fmt.Sprintf("Send %s to %s", narrate.Quote(input), words[1])
	case nodeLabels[words[0]] != "":
		return fmt.Sprintf(nodeLabels[words[0]], words[1])
	}
	return a.command
}

var nodeLabels = map[string]string{
	"read": "Read at %s", "fire": "Fire %s’s timer", "campaign": "Make %s try to lead",
	"crash": "Crash %s", "start": "Restart %s", "wipe": "Destroy %s’s disk",
}

func describeMessages(messages []paxos.Envelope) string {
	first := messages[0]
	kind := narrate.TypeOf(first.Message)
	switch {
	case len(messages) == 1 && first.From == first.To:
		return fmt.Sprintf("%v’s %s to itself", first.From, kind)
	case len(messages) == 1:
		return fmt.Sprintf("%v’s %s to %v", first.From, kind, first.To)
	case slices.ContainsFunc(messages, func(e paxos.Envelope) bool { return narrate.TypeOf(e.Message) != kind }):
		return fmt.Sprintf("%d messages", len(messages))
	}
	return fmt.Sprintf("%d %s messages", len(messages), kind)
}
